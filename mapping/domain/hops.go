package domain

import "dms/tenancy/base/errcode"

// Flow says where the messages of a queue or topic go by themselves. It refers to queues by name.
type Flow struct {
	Forwards        bool     // it has a group whose target stores copies
	Destinations    []string // of those groups, including the dead-letter queues of subscriptions
	DeadLetterQueue string   // of its SQS redrive policy
}

// Forwards reports whether the target, which can be nil, may store copies in a queue. Delivery over HTTP is not a hop.
func (t *GroupTarget) Forwards() bool {
	return t != nil && (t.HTTP == nil || t.DeadLetter != Destination{})
}

// AddRouting adds a group. nameOf returns the name of the queue that a destination means now, or "".
func (f *Flow) AddRouting(r Routing, nameOf func(Destination) string) {
	if !r.Target.Forwards() {
		return
	}
	f.Forwards = true
	for _, d := range []Destination{r.Target.Queue, r.Target.DeadLetter} {
		if name := nameOf(d); name != "" {
			f.Destinations = append(f.Destinations, name)
		}
	}
}

// Flows holds the flows of a project by queue name.
type Flows map[string]Flow

// Hops applies the rule that a message is forwarded only once: no queue may both receive copies and have a target. A copy stays
// a copy in an SQS dead-letter queue, so the rule follows redrive policies. Errors name only the queues that the caller has named.
type Hops struct {
	receives map[string]bool // copies reach the queue
	forwards map[string]bool // the messages of the queue can reach a group with a target
	flows    Flows
}

// Hops analyzes the flows in linear time.
func (f Flows) Hops() Hops {
	h := Hops{receives: make(map[string]bool), forwards: make(map[string]bool), flows: f}
	var pending []string
	sources := make(map[string][]string) // by dead-letter queue
	for name, flow := range f {
		for _, to := range flow.Destinations {
			for ; to != "" && !h.receives[to]; to = f[to].DeadLetterQueue {
				h.receives[to] = true
			}
		}
		if sources[flow.DeadLetterQueue] = append(sources[flow.DeadLetterQueue], name); flow.Forwards {
			pending = append(pending, name)
		}
	}
	for i := 0; i < len(pending); i++ {
		if name := pending[i]; !h.forwards[name] {
			h.forwards[name], pending = true, append(pending, sources[name]...)
		}
	}
	return h
}

const forwardedOnce = ", and a message is forwarded only once"

// CheckSource returns why a queue cannot get a group with a target, or nil.
func (h Hops) CheckSource(queue string) error {
	if h.receives[queue] {
		return errcode.Errorf(errcode.BadManageBody, "queue %q receives messages from a topic or another queue's target"+forwardedOnce+
			"; add the target to the original source instead", queue)
	}
	return nil
}

// CheckDestination returns why a queue cannot become the destination of a target or subscription, or nil.
func (h Hops) CheckDestination(queue string) error {
	switch {
	case h.flows[queue].Forwards:
		return errcode.Errorf(errcode.BadManageBody, "queue %q has targets of its own"+forwardedOnce, queue)
	case h.forwards[queue]:
		return errcode.Errorf(errcode.BadManageBody, "the dead letters of queue %q go to a queue that has targets"+forwardedOnce, queue)
	}
	return nil
}

// CheckDeadLetterQueue returns why source cannot get this SQS dead-letter queue, or nil.
func (h Hops) CheckDeadLetterQueue(source, deadLetterQueue string) error {
	if source != deadLetterQueue && h.receives[source] && h.forwards[deadLetterQueue] {
		return errcode.Errorf(errcode.BadManageBody, "queue %q receives messages from a topic or another queue's target, its dead-letter queue %q "+
			"leads to a target"+forwardedOnce, source, deadLetterQueue)
	}
	return nil
}
