// Package leader samples the queues of all projects, evaluates the alarms and sends notifications. Only the node with the lease does that.
// The state that its successor needs is in records that all nodes can read.
package leader
