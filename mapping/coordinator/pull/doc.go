// Package pull implements the JetStream protocol of a consumer group's durable pull consumer.
//
// The consumer only transports messages to the queue's coordinator, and its state is never read back. The coordinator
// decides when to create, reset and pull. See DESIGN.md.
package pull
