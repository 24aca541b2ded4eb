package mapping

import (
	"context"
	"slices"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy"
)

// A message may be forwarded only once, so this file rejects configurations with a second hop. It reads other queues without a lock, so
// concurrent changes can still create one. The forwarder then dead-letters the messages.

// Flows returns where each queue and topic automatically sends messages: its targets and dead-letter queues.
func (b *Broker) Flows(ctx context.Context, id tenancy.ProjectID) (domain.Flows, error) {
	return inSession(ctx, b.session, id, func(s *session) (domain.Flows, error) {
		return s.flows(ctx)
	})
}

func (s *session) flows(ctx context.Context) (domain.Flows, error) {
	listed, err := s.store.Catalog.List(ctx, domain.WithSettings)
	if err != nil {
		return nil, err
	}
	names := make(map[domain.QueueID]string, len(listed))
	for _, q := range listed {
		names[q.Ref.Queue] = q.Name
	}
	nameOf := func(d domain.Destination) string {
		if d.ByName {
			return d.Name
		}
		return names[d.ID]
	}
	flows, deadLetterQueues := make(domain.Flows, len(listed)), domain.DeadQueues(currentSettings(listed))
	for _, q := range listed {
		if q.Record == nil {
			continue
		}
		flow := domain.Flow{DeadLetterQueue: deadLetterQueues[q.Ref.Queue].Name}
		for _, g := range q.Record.Groups {
			flow.AddRouting(g.Routing(), nameOf)
		}
		flows[q.Name] = flow
	}
	return flows, nil
}

// checkHopSource rejects new forwarding groups on a queue that itself receives forwarded messages.
func (s *session) checkHopSource(ctx context.Context, q *store.Queue, wanted []domain.NewGroup) error {
	if q.IsTopic() || !slices.ContainsFunc(wanted, func(g domain.NewGroup) bool { return g.Routing.Target.Forwards() }) {
		return nil
	}
	flows, err := s.flows(ctx)
	if err != nil {
		return err
	}
	return flows.Hops().CheckSource(q.Name)
}

// flowsFrom reads only a queue and its chain of dead-letter queues, which is enough for Hops.CheckDestination.
func (s *session) flowsFrom(ctx context.Context, q *store.Queue) (domain.Flows, error) {
	flows := make(domain.Flows)
	for q != nil {
		if _, seen := flows[q.Name]; seen {
			break
		}
		r, err := s.store.FreshRecord(ctx, q)
		if err != nil {
			return nil, err
		}
		next, err := s.findDeadLetterQueue(ctx, q.Settings(r).NewQueue)
		if err != nil {
			return nil, err
		}
		flow := domain.Flow{Forwards: r.Forwards()}
		if next != nil {
			flow.DeadLetterQueue = next.Name
		}
		flows[q.Name], q = flow, next
	}
	return flows, nil
}

// findDeadLetterQueue returns the queue that a redrive policy refers to, or nil.
func (s *session) findDeadLetterQueue(ctx context.Context, q domain.NewQueue) (*store.Queue, error) {
	found, err := s.store.FindDestination(ctx, domain.Destination{ID: q.DeadQueueID()})
	if name := q.DeadQueueName(); err == nil && found == nil && name != "" {
		return s.store.FindDestination(ctx, domain.Destination{Name: name, ByName: true})
	}
	return found, err
}

// checkHopDestination rejects a destination queue from which forwarded messages would be forwarded again.
func (s *session) checkHopDestination(ctx context.Context, to *store.Queue) error {
	flows, err := s.flowsFrom(ctx, to)
	if err != nil {
		return err
	}
	return flows.Hops().CheckDestination(to.Name)
}

// checkHopRedrive rejects a new redrive policy if forwarded messages could be forwarded again from its dead-letter queue.
func (s *session) checkHopRedrive(ctx context.Context, name string, old, next map[string]string) error {
	if next[domain.SQSDeadQueue] == old[domain.SQSDeadQueue] {
		return nil
	}
	to, err := s.findDeadLetterQueue(ctx, domain.NewQueue{SQS: next})
	if err != nil || to == nil {
		return err
	}
	flows, err := s.flowsFrom(ctx, to)
	if err != nil || flows.Hops().CheckDestination(to.Name) == nil { // the usual case needs no list of all queues
		return err
	}
	if flows, err = s.flows(ctx); err != nil {
		return err
	}
	return flows.Hops().CheckDeadLetterQueue(name, to.Name)
}
