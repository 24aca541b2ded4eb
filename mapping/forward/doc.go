// Package forward evaluates the filters of consumer groups, and delivers their messages to target queues.
//
// It holds no consumer-group state. The queue's coordinator leases a Batch, has Slots filter it and a QueueTarget store
// it, and then settles each message according to its Result. None of this runs under the coordinator's lock.
// See DESIGN.md for the guarantees.
package forward
