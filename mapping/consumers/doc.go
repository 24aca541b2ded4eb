// Package consumers tracks the clients that consume through a node, and their messages in flight, to help diagnose stuck consumers. It
// stores nothing, and takes at most a microsecond for a poll or an acknowledgement.
package consumers
