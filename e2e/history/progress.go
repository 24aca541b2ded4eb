package history

import (
	"fmt"
	"time"
)

// After progressGrace, a deliverable message may wait for batchesPerMessage batches per unsettled
// message, plus spareBatches. The grace covers a batch that a failed node leased but never returned.
const (
	progressGrace     = 2 * time.Minute
	batchesPerMessage = 3
	spareBatches      = 50
)

// Progress is K17, for SQS queues without dead letters: an unsettled message is redelivered, and a
// message with a group key of its own does not starve while the group receives others.
func Progress(r *Run) (out []Violation) {
	for _, q := range r.queues {
		if !q.SQS || q.MaxConsume > 0 {
			continue
		}
		withKey := make(map[string]int)
		for _, n := range q.msgs {
			withKey[r.groupKey(&r.msgs[n])]++
		}
		for _, g := range q.groups {
			for i, n := range q.msgs {
				m, t := &r.msgs[n], &g.live[i]
				if len(t.given) > 0 && t.maySettle() == never && !g.Open && !r.mayExpire(m) {
					out = append(out, r.with(r.about(g.violation("K17", "unsettled and never redelivered"), m), t.given[len(t.given)-1].place))
				}
				if withKey[r.groupKey(m)] == 1 && m.stored != never {
					out = append(out, r.starved(g, m, t)...)
				}
			}
		}
	}
	return out
}

// starved checks the wait before each delivery, from the send or from the end of the previous lease.
func (r *Run) starved(g *groupRun, m *message, t *track) []Violation {
	from := m.stored + m.delay
	for _, d := range t.given {
		if from += progressGrace; from < d.start {
			if n := r.batchesBetween(g, from, d.start); n > batchesPerMessage*r.backlogAt(g, from)+spareBatches {
				v := r.with(r.about(g.violation("K17", "starved"), m), d.place)
				v.Detail = fmt.Sprintf("the group received %d other batches from %v on", n, from)
				return []Violation{v}
			}
		}
		from = d.end + d.until - d.start
	}
	return nil
}

func (r *Run) batchesBetween(g *groupRun, from, to time.Duration) (n int) {
	for _, i := range g.receives {
		if c := &r.calls[i]; from < c.Start && c.End < to {
			n++
		}
	}
	return n
}

// backlogAt returns how many messages may have been unsettled at a time.
func (r *Run) backlogAt(g *groupRun, at time.Duration) (n int) {
	for i, m := range g.queue.msgs {
		if r.msgs[m].start <= at && !g.live[i].settledBefore(at) {
			n++
		}
	}
	return n
}
