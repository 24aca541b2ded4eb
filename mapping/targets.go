package mapping

import (
	"context"
	"reflect"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// defaultDrain limits the wait for a backlog to reach its targets before a group or queue is updated or deleted.
const defaultDrain = 5 * time.Second

// Routes lists the queue's groups without counters. It does not resume a hibernating queue.
func (b *Broker) Routes(ctx context.Context, ref domain.QueueRef) (groups []domain.Group, err error) {
	err = b.withRecord(ctx, ref, func(_ *session, _ *store.Queue, r *schema.Record) error {
		for _, g := range r.Groups {
			groups = append(groups, groupOf(ref, g))
		}
		return nil
	})
	return groups, err
}

// withRecord calls f with an existing queue and its metadata record, read from storage and not from the cache.
func (b *Broker) withRecord(ctx context.Context, ref domain.QueueRef, f func(*session, *store.Queue, *schema.Record) error) error {
	return b.withQueue(ctx, ref, (*store.Project).ExistingQueue, func(s *session, q *store.Queue) error {
		r, err := s.store.FreshRecord(ctx, q)
		if err != nil {
			return err
		}
		return f(s, q, r)
	})
}

// CheckRouting validates a new filter or subscription.
func (b *Broker) CheckRouting(group domain.GroupRef, source domain.Mode, r domain.Routing) error {
	return forward.Validate(group, source, r, b.Node.Targets.CompileSubscription)
}

// CheckRoutingSize fails if the filters and targets of these groups are too large for one new queue.
func (*Broker) CheckRoutingSize(groups []domain.NewGroup) error {
	var r schema.Record
	for _, wanted := range groups {
		g := schema.NewGroup(wanted.Name, time.Now())
		g.SetRouting(wanted.Routing)
		if t := wanted.Routing.Target; t.IsHTTP() {
			reserveSealed(g.Target.HTTP, t.HTTP)
		} else if t != nil && !t.Queue.ByName {
			g.Target.Queue.ID = domain.NewQueueID() // the queue may have no ID yet, and only the length counts
		}
		r.Groups = append(r.Groups, g)
	}
	return r.CheckRoutingSize()
}

// setRouting validates next and sets it in g. It skips unchanged destinations, so a group with a deleted target can be paused.
func (s *session) setRouting(ctx context.Context, q *store.Queue, g *schema.Group, next domain.Routing) (err error) {
	old := g.Routing()
	if next.Target, err = s.sealTarget(old.Target, next.Target); err != nil || reflect.DeepEqual(old, next) {
		return err
	}
	if err := next.Delivery.Validate(); err != nil {
		return err
	}
	if err := s.checkRouting(ctx, domain.GroupRef{QueueRef: q.Ref, Group: g.ID}, q.Mode, old, next); err != nil {
		return store.ToError(err)
	}
	if next.Target != nil {
		t := *next.Target
		if !t.IsHTTP() && (old.Target == nil || t.Queue != old.Target.Queue) {
			t.Queue, err = s.bind(ctx, q, &t, t.Queue)
		}
		if err == nil && t.DeadLetter != (domain.Destination{}) && (old.Target == nil || t.DeadLetter != old.Target.DeadLetter) {
			t.DeadLetter, err = s.bind(ctx, q, &t, t.DeadLetter)
		}
		if err != nil {
			return err
		}
		next.Target = &t
	}
	if err := s.enableRouting(ctx); err != nil {
		return err
	}
	g.SetRouting(next)
	return nil
}

// bind checks that the source queue may forward messages to destination d. It returns d with the queue name filled in.
func (s *session) bind(ctx context.Context, source *store.Queue, t *domain.GroupTarget, d domain.Destination) (domain.Destination, error) {
	if d.ByName {
		d.ID = ""
	}
	to, err := s.store.FindDestination(ctx, d)
	switch {
	case err != nil || to == nil && d.ByName:
		return d, err
	case to == nil:
		return d, domain.ErrNoTargetQueue
	}
	if err := t.CheckQueue(source.Queue, to.Queue); err != nil {
		return d, err
	}
	d.Name = to.Name
	return d, s.checkHopDestination(ctx, to)
}

// enableRouting must precede the storage of a topic, a filter, a target or a delivery policy.
func (s *session) enableRouting(ctx context.Context) error {
	return store.ToError(s.store.Host.Projects.EnablePubSub(ctx, s.store.ID))
}

// announceRoutes makes the coordinator apply the stored record r. It skips a hibernating queue, unless that has redriven messages.
func (s *session) announceRoutes(ctx context.Context, q *store.Queue, r *schema.Record, redriven bool) error {
	if r.Stream.Hibernated() && !redriven {
		return nil
	}
	_, err := s.coordinators.SyncRoutes(ctx, q, r, 0)
	return err
}

// drainTargets waits a limited time for a consumer group to deliver its backlog to its target queue or URL. If ref names no
// group, it waits for all targets of the queue. It does not wait for a paused or failing target, and gives up at any error.
func (s *session) drainTargets(ctx context.Context, ref domain.GroupRef) {
	ctx, cancel := context.WithTimeout(ctx, s.b.drainFor)
	defer cancel()
	r, _, err := s.store.Records.Of(ctx, ref.Queue)
	if err != nil || !r.HasTargets() || r.Stream.Hibernated() {
		return
	}
	q, err := s.store.Queue(ctx, ref.Queue)
	if err != nil {
		return
	}
	info, err := s.store.Streams.PresentInfo(ctx, ref.Queue)
	if err != nil || info.State.Msgs == 0 {
		return
	}
	for backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause); ; {
		report, err := s.coordinators.SyncRoutes(ctx, q, r, info.State.LastSeq)
		waits := false
		for id, t := range report.Targets {
			waits = waits || (ref.Group == "" || id == ref.Group) && t.Behind && t.Status.FailingSince.IsZero()
		}
		if err != nil || !waits || !backoff.Wait(ctx) {
			return
		}
	}
}

// ResumeDelivery ensures that a queue delivers to its targets, and reports whether delivery has reached sequence last. For an empty stream,
// last is 0 and the call only opens the project, which resumes the work that its journals flag.
func (b *Broker) ResumeDelivery(ctx context.Context, ref domain.QueueRef, last uint64) (caughtUp bool, err error) {
	caughtUp = true
	err = b.withRecord(ctx, ref, func(s *session, q *store.Queue, r *schema.Record) error {
		if last == 0 || !coordinator.NeedsCoordinator(q, r) {
			return nil
		}
		report, err := s.coordinators.SyncRoutes(ctx, q, r, last)
		caughtUp = len(r.Groups) > 0 || report.Removed >= last
		for _, t := range report.Targets {
			caughtUp = caughtUp && !t.Behind
		}
		return err
	})
	if store.Has(err, errcode.QueueNotFound) {
		return false, nil // the queue was deleted, or is still being restored
	}
	return caughtUp && err == nil, err
}

// startOf returns the sequence at which a new group begins, or 0 if it begins at the oldest message.
func (s *session) startOf(ctx context.Context, q *store.Queue, g domain.NewGroup) (uint64, error) {
	switch {
	case g.Position != nil:
		return s.sequenceOf(ctx, q, *g.Position)
	case g.Routing.Target == nil:
		return 0, nil
	}
	info, err := s.store.Streams.PresentInfo(ctx, q.Ref.Queue) // does not resume a hibernating queue
	return info.State.LastSeq + 1, err
}
