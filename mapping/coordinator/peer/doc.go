// Package peer carries requests from any node to the node that coordinates a queue.
//
// It owns the subjects and headers of these messages, detects failed nodes, and applies retried requests once. It does not
// interpret the bodies of requests and responses. See DESIGN.md for the protocol.
package peer
