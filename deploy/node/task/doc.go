// Package task runs the background work of a node.
package task
