// Package files writes small files that only their owner can read. What is written is on the disk
// when a function returns.
package files
