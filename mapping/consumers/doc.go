// Package consumers tracks the clients that consume from each group through a node, and which messages they
// hold, to help diagnose stuck consumers. It stores nothing, and takes at most a
// microsecond for a poll or an acknowledgement.
package consumers
