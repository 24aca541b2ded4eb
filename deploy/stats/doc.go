// Package stats reports the state of this node's queues to other nodes, and combines the reports of all nodes.
package stats
