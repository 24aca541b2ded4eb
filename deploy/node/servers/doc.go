// Package servers starts the embedded NATS servers of this process, and reads their state.
package servers
