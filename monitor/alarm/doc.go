// Package alarm decides when a figure of a queue is so bad that somebody must be told. It has the
// rules and their states, and does no I/O: package leader evaluates, stores and notifies.
package alarm
