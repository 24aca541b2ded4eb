package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Target is the group of a queue that pushes to an HTTP endpoint.
type Target struct {
	Group string
	// Open is set unless the run waited until the group had no backlog and no dead letters.
	Open        bool
	Ordered     bool // within each group key
	MaxAttempts int
	Timeout     time.Duration
	Policy      Policy
}

const (
	// journalLag is how long before a fault a 2xx response may have come, and still be forgotten.
	journalLag = 5 * time.Second
	// ageError covers a sender whose clock is a second fast, and the time that it takes to sign.
	ageError = 1500 * time.Millisecond
)

// pushed is what an endpoint and a reader of dead letters saw of one message.
type pushed struct {
	requests []*Call // by start
	dead     []*Call
}

// readPushes assigns requests and dead letters to their messages.
func (r *Run) readPushes(find func(*Call) *queueRun) error {
	for _, q := range r.queues {
		if q.Target != nil {
			q.pushed = make([]pushed, len(q.msgs))
		}
	}
	for i := range r.calls {
		c := &r.calls[i]
		if c.Op != Push && c.Op != PushDead {
			continue
		}
		q := find(c)
		if q == nil || q.Target == nil {
			return fmt.Errorf("call %v belongs to a target that is not expected: %s", c, c.Queue)
		}
		for j := range c.Items {
			it := &c.Items[j]
			n, why := r.identify(q, it)
			if why == "" {
				why = r.phantom(&r.msgs[n], delivery{place: place{int32(i), int32(j)}, end: c.End}, false)
			}
			if why != "" {
				v := q.targetViolation("K18", why, c)
				v.Body = it.Body
				q.phantoms = append(q.phantoms, v)
			} else if p := &q.pushed[r.msgs[n].number]; c.Op == Push {
				p.requests = append(p.requests, c)
			} else {
				p.dead = append(p.dead, c)
			}
		}
	}
	for _, q := range r.queues {
		for _, p := range q.pushed {
			slices.SortFunc(p.requests, byStart)
		}
	}
	return nil
}

func byStart(a, b *Call) int { return cmp.Compare(a.Start, b.Start) }

func (q *queueRun) targetViolation(check, rule string, calls ...*Call) Violation {
	return Violation{Check: check, Rule: rule, Tenant: q.Tenant, Queue: q.ID, Group: q.Target.Group, Calls: calls}
}

// timely keeps the requests that ended within their sender's timeout. The network or a stopped
// process can delay the others for any time, so their order says nothing about the service.
func (t *Target) timely(requests []*Call) []*Call {
	return slices.DeleteFunc(slices.Clone(requests), func(c *Call) bool { return c.Age+ageError > t.Timeout })
}

func confirmed(c *Call) bool { return c.Result == OK }

// Pushes is K18: every stored message reaches its HTTP endpoint or becomes a dead letter, unchanged
// and in the order of its key. A confirmed request is repeated only because of a fault or a handover.
func Pushes(r *Run) (out []Violation) {
	for _, q := range r.queues {
		if q.Target == nil {
			continue
		}
		out = append(out, q.phantoms...)
		owners := make(map[string]int32) // of each deduplication ID
		for i, n := range q.msgs {
			out = append(out, r.pushesOf(&r.msgs[n], q.pushed[i])...)
			for _, c := range q.pushed[i].requests {
				id := c.Items[0].Handle
				if owner, used := owners[id]; used && owner != n {
					out = append(out, r.about(q.targetViolation("K18", "deduplication ID of another message", c), &r.msgs[n]))
				}
				owners[id] = n
			}
		}
		if q.Target.Ordered {
			out = append(out, r.pushOrder(q)...)
		}
	}
	return out
}

func (r *Run) pushesOf(m *message, p pushed) (out []Violation) {
	t := m.queue.Target
	add := func(rule string, calls ...*Call) {
		out = append(out, r.about(m.queue.targetViolation("K18", rule, slices.Clone(calls)...), m))
	}
	if m.result == OK && !t.Open && len(p.dead) == 0 && !slices.ContainsFunc(p.requests, confirmed) {
		add("neither confirmed nor a dead letter", p.requests...)
	}
	if m.copies > 1 {
		return out
	}
	for _, c := range p.requests {
		if c.Items[0].Handle != p.requests[0].Items[0].Handle {
			add("two deduplication IDs", p.requests[0], c)
		}
	}
	// During a fault, a request can fail without reaching the endpoint.
	if len(p.dead) > 0 && len(p.requests) < t.MaxAttempts && !r.expect.broken(m.start, p.dead[0].End) {
		add("dead letter too early", slices.Concat(p.requests, p.dead[:1])...)
	}
	timely := t.timely(p.requests)
	for i, c := range timely {
		if !confirmed(c) || r.mayForget(m, c) {
			continue
		}
		if i+1 < len(timely) {
			add("repeated after it was confirmed", c, timely[i+1])
		} else if len(p.dead) > 0 {
			add("confirmed and a dead letter", c, p.dead[0])
		}
	}
	return out
}

// mayForget reports whether the service may have missed a 2xx response, or have an earlier request still on its way.
func (r *Run) mayForget(m *message, c *Call) bool {
	return r.expect.broken(m.start, c.End+journalLag) || touches(r.expect.Handovers, c.Start, c.End+journalLag)
}

// pushOrder checks, also during faults, that each key has one request at a time and never returns to an earlier
// message. A queue with a target has one sequential producer, so Body.Seq orders the messages that are surely stored.
func (r *Run) pushOrder(q *queueRun) (out []Violation) {
	byKey := make(map[string][]*Call)
	for i, n := range q.msgs {
		if m := &r.msgs[n]; m.result == OK && m.copies == 1 {
			byKey[r.groupKey(m)] = append(byKey[r.groupKey(m)], q.Target.timely(q.pushed[i].requests)...)
		}
	}
	for _, requests := range byKey {
		slices.SortFunc(requests, byStart)
		for i := 1; i < len(requests); i++ {
			switch a, b := requests[i-1], requests[i]; {
			case b.Items[0].Body.Seq < a.Items[0].Body.Seq:
				out = append(out, q.targetViolation("K18", "key out of order", a, b))
			case b.Start < a.End:
				out = append(out, q.targetViolation("K18", "two requests of a key at once", a, b))
			}
		}
	}
	return out
}
