// Package enginetest runs a real cluster of three embedded NATS servers for tests. Tests create their own streams.
package enginetest
