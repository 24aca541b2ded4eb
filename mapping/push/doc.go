// Package push holds the decisions of delivery to HTTP targets: what a response means for its message, when a failing endpoint is
// probed, and which group may start the next request. It does no I/O and reads no clock; package coordinator drives it.
package push
