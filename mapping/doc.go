// Package mapping implements the operations of the API on JetStream. A project is an account, a queue is a stream, and one
// node at a time, the queue's coordinator (package home), serves its consumer groups. Other packages handle HTTP,
// credentials and the NATS servers; this one gets a connection for each project.
//
// DESIGN.md follows a message from send to acknowledgement, and a queue through a failover.
package mapping
