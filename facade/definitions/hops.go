package definitions

import (
	"context"

	"dms/mapping/domain"
)

// nameOf returns the name of the queue that a destination means, or "" if that queue was deleted.
func (s state) nameOf(d domain.Destination) string {
	if q := s.queues[d.Name]; d.ByName || q != nil && q.Ref.Queue == d.ID {
		return d.Name
	}
	return ""
}

// flowOf describes a queue whose groups have been read. planned overrides the routing of groups by their name.
func (s state) flowOf(q *queueState, planned map[string]domain.Routing) domain.Flow {
	flow := domain.Flow{DeadLetterQueue: q.deadLetterQueue}
	for _, g := range q.groups {
		routing, ok := planned[g.Name]
		if !ok {
			routing = g.Routing
		}
		flow.AddRouting(routing, s.nameOf)
	}
	return flow
}

// checkHop checks a new link once all links are planned, so that the order in the file does not matter.
func (it *item) checkHop(field string, check func(domain.Hops) error) {
	line := it.line
	it.plan.hopChecks = append(it.plan.hopChecks, func(hops domain.Hops) {
		if err := check(hops); err != nil {
			it.plan.add(line, "%s: %s: %s", it, field, reason(err))
		}
	})
}

// checkHops runs those checks against the project as the file would leave it.
func (p *plan) checkHops(ctx context.Context) error {
	if len(p.hopChecks) == 0 {
		return nil
	}
	flows, err := p.Broker.Flows(ctx, p.ID)
	if err != nil {
		return err
	}
	for _, it := range p.items {
		if it.queue != nil {
			flows[it.queue.Name] = p.flowOf(it.queue, it.routes)
		}
	}
	hops := flows.Hops()
	for _, check := range p.hopChecks {
		check(hops)
	}
	p.hopChecks = nil
	return nil
}
