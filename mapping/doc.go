// Package mapping implements the operations of the API on JetStream. A project is an account, a queue is a stream, and
// one node at a time, the queue's coordinator (package coordinator), serves its consumer groups. Other packages handle HTTP,
// credentials and the NATS servers; this one gets a connection for each project.
//
// A message is settled for a group once the group has finished with it: it was acknowledged, dead-lettered, filtered
// out or skipped, or has expired.
//
// DESIGN.md follows a message from send to acknowledgement, and a queue through a failover.
package mapping
