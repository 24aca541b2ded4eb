// Package engine runs one embedded NATS server of the JetStream cluster, or all three in one process. It
// configures nats-server and works around its faults; see DESIGN.md. It knows nothing about the contents of streams.
package engine
