// Package node assembles a node: it starts the embedded NATS server and the other components in the order of
// components.go, and stops them in reverse. Tests and other programs can use it to run a real node.
package node
