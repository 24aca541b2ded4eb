//go:build durability || soak

package faults

import (
	"time"

	"dms/e2e/workload"
)

// Plan says what the clients of a run do and what breaks meanwhile.
type Plan struct {
	workload.Plan
	For time.Duration // of load; setting up and draining come on top
	// MinStored extends the load and the faults until this many messages are stored.
	MinStored int

	// StepDowns is how often a random leader steps down in a time of faults; 0 is never.
	StepDowns time.Duration
	// Storm lets leaders step down all the time, and not in turns with quiet times.
	Storm bool
	// Only restricts step-downs to "streams"; empty is those of consumers, too.
	Only string
	// Outages is how often a node is stopped or killed; 0 is never.
	Outages time.Duration
	// LateDeletes adds an SQS client that deletes messages after their last visibility timeout.
	LateDeletes bool
	// SharedTopics adds a standard and a FIFO subscription to topics of the other project.
	SharedTopics bool
	// Cancels adds a client that cancels delayed messages around their due time.
	Cancels bool
}

// Usual is a run with every behaviour and every fault in it.
func Usual(seed uint64, load time.Duration, rate int) Plan {
	p := Plan{Plan: workload.Usual(seed, rate), For: load, StepDowns: time.Second, Outages: 16 * time.Second}
	p.Drain = max(p.Drain, load)
	return p
}
