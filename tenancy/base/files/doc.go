// Package files writes small files that only their owner can read. The data is on disk
// when a function returns.
package files
