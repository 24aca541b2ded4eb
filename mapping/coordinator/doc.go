// Package coordinator is the queue coordinator. One node at a time coordinates a queue: it delivers messages to all its consumer
// groups, and applies their acknowledgements. Other nodes forward requests to it.
//
// A Coordinator serves one queue, a Manager holds the coordinators of one project on this node, and Node is shared by all projects.
// A group has up to three states (see package groupstate): for live messages, for dead letters and for redriven messages.
// To settle a message means to finish it for a group, by acknowledgement or otherwise.
//
// This package keeps the state that Coordinator.mu guards. Work that needs no such state is in other packages: the journal,
// requests between nodes, delays, forwarding and the durable consumer.
//
// A request enters at Call, and methods.go lists its handler. A poll waits in poll.go and serving.go, choose.go selects its batch,
// readahead.go reads the messages, and deliver.go leases them and responds.
//
// See mapping/DESIGN.md for an overview, and DESIGN.md for details.
package coordinator
