package history

import (
	"fmt"
	"slices"
)

// maxBatch is the most messages of a send that is not a bulk send.
const maxBatch = 10

// Coverage counts what the checks of HTTP targets, delivery policies and message IDs have judged.
type Coverage struct {
	Requests    int // that reached an endpoint
	Rejected    int // of those, failed or stalled
	Pushed      int // messages that an endpoint confirmed
	DeadLetters int // of targets

	Paced    int // deliveries under a rate and a limit of messages in flight
	Backoffs int
	Pauses   int

	// Bulk and KeyedBulk are the messages of bulk sends, without and with an idempotency key, whose returned ID was
	// compared with the delivered one.
	Bulk, KeyedBulk int
}

// Add adds the counts of another history.
func (c *Coverage) Add(o Coverage) {
	*c = Coverage{
		c.Requests + o.Requests, c.Rejected + o.Rejected, c.Pushed + o.Pushed, c.DeadLetters + o.DeadLetters,
		c.Paced + o.Paced, c.Backoffs + o.Backoffs, c.Pauses + o.Pauses, c.Bulk + o.Bulk, c.KeyedBulk + o.KeyedBulk,
	}
}

func (c Coverage) String() string {
	return fmt.Sprintf("HTTP: %d confirmed, %d dead letters, %d of %d requests failed; policies: %d deliveries, %d backoffs, %d pauses; bulk IDs: %d with a key, %d without",
		c.Pushed, c.DeadLetters, c.Rejected, c.Requests, c.Paced, c.Backoffs, c.Pauses, c.KeyedBulk, c.Bulk)
}

func (r *Run) coverage() Coverage {
	policies := r.checkPolicies()
	c := Coverage{Backoffs: policies.backoffs, Pauses: policies.pauses}
	for _, q := range r.queues {
		for i, p := range q.pushed {
			for _, request := range p.requests {
				if c.Requests++; !confirmed(request) {
					c.Rejected++
				}
			}
			if slices.ContainsFunc(p.requests, confirmed) {
				c.Pushed++
			}
			c.DeadLetters += min(len(p.dead), 1)
			if len(p.requests) > 0 {
				r.countBulk(&c, &r.msgs[q.msgs[i]], p.requests[0].Items[0])
			}
		}
	}
	r.each(false, func(g *groupRun, m *message, t *track) {
		if g.Policy != (Policy{}) && len(t.given) > 0 {
			c.Paced += len(t.given)
			r.countBulk(&c, m, r.calls[t.given[0].call].Items[t.given[0].item])
		}
	})
	return c
}

func (r *Run) countBulk(c *Coverage, m *message, delivered Item) {
	switch send := &r.calls[m.sends[0].call]; {
	case len(send.Items) <= maxBatch || m.result != OK || m.copies > 1 || delivered.ID == "":
	case send.Key != "":
		c.KeyedBulk++
	default:
		c.Bulk++
	}
}
