package history

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// Policy is the delivery policy of a group. Zero fields set no limit. Pauses are calls of the history.
type Policy struct {
	Rate               float64 // checked only for polled groups
	MaxInFlight        int
	RetryMin, RetryMax time.Duration
}

const (
	// rounding covers the service's millisecond timestamps.
	rounding = 10 * time.Millisecond
	// staleResume is how long after its client gave up a request to resume may still arrive.
	staleResume = 2 * time.Minute
)

// backoff is the shortest delay after a number of failures.
func (p Policy) backoff(failures int) time.Duration {
	return max(p.RetryMin, min(p.RetryMin<<min(failures-1, 16), p.RetryMax*4/5))
}

// Policies is K19: a group keeps to its rate, its limit of messages in flight, its backoff and its
// pauses. Faults excuse nothing, except that clocks may differ.
func Policies(r *Run) []Violation { return r.checkPolicies().violations }

// policyCheck holds the violations of K19, and counts what could have been one.
type policyCheck struct {
	*Run
	violations       []Violation
	backoffs, pauses int
}

func (r *Run) checkPolicies() *policyCheck {
	p := &policyCheck{Run: r}
	for _, q := range r.queues {
		if q.Target != nil {
			p.target(q)
		}
		for _, g := range q.groups {
			if g.Policy != (Policy{}) {
				p.polled(g)
			}
		}
	}
	return p
}

func (p *policyCheck) add(rule, detail string, calls ...*Call) {
	c := calls[0]
	p.violations = append(p.violations, Violation{Check: "K19", Rule: rule, Tenant: c.Tenant, Queue: c.Queue, Group: c.Group, Detail: detail, Calls: calls})
}

// skew is how much earlier a lease or delay may end in an interval.
func (p *policyCheck) skew(from, to time.Duration) time.Duration {
	if p.expect.broken(from, to) {
		return p.expect.Clocks + rounding
	}
	return rounding
}

// interval is a time span that belongs to a call.
type interval struct {
	from, to time.Duration
	call     *Call
}

func (p *policyCheck) polled(g *groupRun) {
	var leased, held []interval
	for _, i := range g.receives {
		c := &p.calls[i]
		leased = append(leased, interval{c.Start, c.End, c})
	}
	for i := range g.live {
		t := &g.live[i]
		for _, d := range t.given {
			until := d.until - p.skew(d.start, d.until)
			for _, a := range t.acks {
				if a.of == d.place {
					until = min(until, a.start)
				}
			}
			held = append(held, interval{d.end, until, &p.calls[d.call]})
		}
		if p.msgs[g.queue.msgs[i]].copies == 1 {
			p.polledBackoff(g, t)
		}
	}
	p.rate(g.Policy.Rate, leased)
	p.inFlight(g.Policy.MaxInFlight, held)
	p.paused(g.queue.ID, g.ID, leased)
}

// polledBackoff checks the delay after each failure that a consumer reported in time.
func (p *policyCheck) polledBackoff(g *groupRun, t *track) {
	failures := 0
	for i := 0; i+1 < len(t.given); i++ {
		d, next := t.given[i], t.given[i+1]
		at := slices.IndexFunc(t.acks, func(a acked) bool { return a.of == d.place })
		if at < 0 {
			continue
		}
		a, skew := t.acks[at], p.skew(d.start, next.end)
		if a.effect != failed || !p.firstFailure(a.place) || a.end >= d.until-skew {
			continue
		}
		if failures++; next.end < next.until-skew { // otherwise it may be a slow response to an earlier poll
			p.delayed(next.end-a.start, g.Policy.backoff(failures), skew, &p.calls[a.call], &p.calls[next.call])
		}
	}
}

func (p *policyCheck) target(q *queueRun) {
	var leased, held []interval
	for i, n := range q.msgs {
		requests := q.Target.timely(q.pushed[i].requests)
		for j, c := range requests {
			leased = append(leased, interval{c.Start - q.Target.Timeout - leaseMargin, c.Start, c})
			held = append(held, interval{c.Start, c.End, c})
			if j == 0 || p.msgs[n].copies > 1 {
				continue
			}
			// A higher attempt number shows that the failure was counted, and with that the delay began.
			if failed := requests[j-1]; failed.Status >= http.StatusBadRequest && c.Attempt > failed.Attempt {
				want := cmp.Or(failed.RetryAfter, q.Target.Policy.backoff(failed.Attempt))
				p.delayed(c.Start-failed.Start, want, p.skew(failed.Start, c.Start), failed, c)
			}
		}
	}
	p.inFlight(q.Target.Policy.MaxInFlight, held)
	p.paused(q.ID, q.Target.Group, leased)
}

// leaseMargin is the longest time between the lease of a message and the start of its request's timeout.
const leaseMargin = 5 * time.Second

func (p *policyCheck) delayed(got, want, skew time.Duration, calls ...*Call) {
	if want == 0 {
		return
	}
	if p.backoffs++; got < want-skew {
		p.add("retried before its backoff", fmt.Sprintf("after %v, want %v", got, want), calls...)
	}
}

// rate reports the first interval with too many messages. The polls are sorted by their ends.
func (p *policyCheck) rate(rate float64, polls []interval) {
	if rate == 0 {
		return
	}
	for _, first := range polls {
		n := 0
		for _, last := range polls {
			if last.from < first.from {
				continue
			}
			took := last.to - first.from
			if n += len(last.call.Items); float64(n) > rate*(took+rounding).Seconds()+max(rate, 1) {
				p.add("rate exceeded", fmt.Sprintf("%d messages in %v, the rate is %v", n, took, rate), first.call, last.call)
				return
			}
		}
	}
}

// inFlight reports the first moment at which too many messages were surely in flight.
func (p *policyCheck) inFlight(limit int, held []interval) {
	if limit == 0 {
		return
	}
	slices.SortFunc(held, func(a, b interval) int { return cmp.Compare(a.from, b.from) })
	var open []interval
	for _, s := range held {
		open = slices.DeleteFunc(append(open, s), func(o interval) bool { return o.to <= s.from })
		if len(open) > limit {
			var calls []*Call
			for _, o := range open {
				calls = append(calls, o.call)
			}
			p.add("too many in flight", fmt.Sprintf("%d at %v, the limit is %d", len(open), s.from, limit), slices.Compact(calls)...)
			return
		}
	}
}

// paused reports leases that began after a confirmed pause, and before the first attempt to resume. One client
// pauses and resumes a group, so its calls are in order.
func (p *policyCheck) paused(queue, group string, leased []interval) {
	var pause *Call
	var doubtUntil time.Duration
	for i := range p.calls {
		switch c := &p.calls[i]; {
		case c.Queue != queue || c.Group != group:
		case c.Op == Pause && c.Result == OK && c.Start >= doubtUntil:
			pause = c
		case c.Op == Resume:
			if c.TimedOut {
				doubtUntil = c.End + staleResume
			}
			if pause == nil {
				continue
			}
			p.pauses++
			for _, s := range leased {
				if pause.End < s.from && s.to < c.Start {
					p.add("delivered while paused", "", pause, s.call, c)
				}
			}
			pause = nil
		}
	}
}
