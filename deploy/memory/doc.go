// Package memory keeps a node within its memory budget. It derives the budget and the limits that depend on it, tunes the
// garbage collector, and reports when senders must slow down.
package memory
