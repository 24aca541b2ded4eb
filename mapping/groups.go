package mapping

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// CreateGroupsAt atomically adds consumer groups to the queue, with one write of its record.
func (b *Broker) CreateGroupsAt(ctx context.Context, ref domain.QueueRef, wanted []domain.NewGroup) ([]domain.Group, error) {
	for _, w := range wanted {
		if err := domain.ValidateGroupName(w.Name); err != nil {
			return nil, err
		}
		if w.Position != nil {
			if err := w.Position.Validate(); err != nil {
				return nil, err
			}
		}
	}
	s, q, release, err := b.openQueue(ctx, ref, (*store.Project).CachedQueue)
	if err != nil {
		return nil, err
	}
	defer release()
	limits, err := b.Host.Projects.Project(ctx, ref.Project)
	if err != nil {
		return nil, store.ToError(err)
	}
	if err := checkGroupCounts(wanted, limits.Limits); err != nil {
		return nil, err
	}
	now := time.Now()
	created := make([]schema.Group, len(wanted))
	groups := make([]domain.Group, len(wanted))
	for i, w := range wanted {
		created[i] = schema.NewGroup(w.Name, now)
		created[i].Owner = schema.NewOwner(created[i].ID, w.Owner)
		if err := s.setRouting(ctx, q, &created[i], w.Routing); err != nil {
			return nil, err
		}
		if created[i].Start, err = s.startOf(ctx, q, w); err != nil {
			return nil, store.ToError(err)
		}
		s.recordOrigin(ctx, q, w, &created[i])
		groups[i] = groupOf(ref, created[i])
	}
	if err := s.checkHopSource(ctx, q, wanted); err != nil {
		return nil, err
	}
	r, err := s.store.ChangeExisting(ctx, q, func(r *schema.Record) error {
		err := cmp.Or(r.AddGroupsWithin(created, limits.Limits), r.CheckRoutingSize())
		for _, g := range created {
			err = cmp.Or(err, r.CheckPartnerSize(g.Partner()))
		}
		return err
	})
	if err == nil && r.HasTargets() {
		err = s.announceRoutes(ctx, q, r, false)
	}
	if err != nil {
		return nil, err
	}
	return groups, nil
}

// checkGroupCounts applies the project's limits to the new groups alone. It is cheap, so it precedes compiling and looking up.
func checkGroupCounts(wanted []domain.NewGroup, limits tenancy.Limits) error {
	groups := make([]schema.Group, len(wanted))
	for i, w := range wanted {
		if groups[i].Name = w.Name; w.Routing.Target != nil {
			groups[i].Target = new(schema.Target)
		}
	}
	return new(schema.Record).AddGroupsWithin(groups, limits)
}

// Groups lists the queue's consumer groups in creation order.
func (b *Broker) Groups(ctx context.Context, ref domain.QueueRef, view domain.GroupView) (domain.Queue, []domain.Group, error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return domain.Queue{}, nil, err
	}
	defer release()
	found, q, r, state, err := s.readQueue(ctx, ref)
	if err != nil {
		return domain.Queue{}, nil, err
	}
	groups := make([]domain.Group, len(r.Groups))
	var report coordinator.RouteReport
	if view.Counters && r.HasRouting() {
		report = s.coordinators.ReportTargets(ctx, q)
	}
	for i, g := range r.Groups {
		if groups[i] = groupOf(ref, g); view.Counters && g.Target != nil {
			groups[i].TargetStatus = new(report.Targets[g.ID].Status)
			s.recordMissingSecrets(groups[i].Routing.Target, groups[i].TargetStatus) // reported even if the queue has no coordinator
		}
		if failure, ok := report.FilterFailures[g.ID]; ok {
			groups[i].FilterFailure = &failure
		}
		if groups[i].Counters, err = s.counters(ctx, q, g, state, view); err != nil {
			return domain.Queue{}, nil, err
		}
		if groups[i].Available > groups[i].OutstandingNow {
			groups[i].Throttled = report.Throttled[g.ID]
		}
	}
	if view.Outcomes {
		err = s.addOutcomes(ctx, q, r, state, groups)
	}
	return found, groups, err
}

// DeleteGroup removes the group and its dead letters. The queue's messages stay.
func (b *Broker) DeleteGroup(ctx context.Context, ref domain.GroupRef) error {
	return b.withQueue(ctx, ref.QueueRef, (*store.Project).ExistingQueue, func(s *session, q *store.Queue) error {
		s.drainTargets(ctx, ref)
		defer b.announceFreeing(ref.Project)()
		var hadTargets bool
		r, err := s.store.Change(ctx, q, func(r *schema.Record) error {
			hadTargets = r.HasTargets()
			return r.RemoveGroup(ref.Group)
		})
		if err != nil {
			return err
		}
		if hadTargets {
			err = s.announceRoutes(ctx, q, r, false)
		}
		s.coordinators.DeleteDurable(ref)
		s.coordinators.StartRemoving(ctx, q, r)
		// If the purge fails, the dead letters and redriven messages stay unreachable, because group IDs are never reused.
		purge := func(filter string) error { return s.store.Account.PurgeIfAny(ctx, schema.DeadStream, filter) }
		if err := errors.Join(purge(schema.DeadFilter(ref)), purge(schema.RedrivenFilter(ref))); err != nil {
			s.store.Log.WarnContext(ctx, "failed to clean up a deleted group; some of its data remains", "group", string(ref.Group), "err", err)
		}
		return err
	})
}

// lockTagFilter sets a group's tag filter at the first receive after its creation or a seek. It then rejects other filters.
func (s *session) lockTagFilter(ctx context.Context, q *store.Queue, id domain.GroupID, tags []string, match domain.Match) (schema.Group, error) {
	g, err := s.store.Group(ctx, q, id)
	if err != nil {
		return schema.Group{}, err
	}
	if g.Target != nil && g.Target.HTTP != nil {
		return schema.Group{}, errcode.Errorf(errcode.BadParameters, "the consumer group delivers to an HTTP target; create another group to consume the messages")
	}
	if g.Target != nil {
		return schema.Group{}, errcode.Errorf(errcode.BadParameters, "the consumer group delivers to a target queue; consume from that queue")
	}
	if match == domain.GroupsTags || g.Used && g.CheckMessageTags(tags, match) == nil {
		return g, nil
	}
	r, err := s.store.Change(ctx, q, func(r *schema.Record) error { return r.LockTags(id, tags, match) })
	if err != nil {
		return schema.Group{}, err
	}
	return *r.Find(id), nil
}

func groupOf(queue domain.QueueRef, g schema.Group) domain.Group {
	return domain.Group{Ref: domain.GroupRef{QueueRef: queue, Group: g.ID}, Name: g.Name, Owner: g.Owner.Of(string(g.ID)), MessageTags: g.MessageTags, Match: g.Match, Routing: g.Routing()}
}

// UpdateGroup changes a group's routing. change edits a deep copy, may run several times, and its error is returned as it is. All later
// messages use the new filter and target, and all later deliveries the new policy.
func (b *Broker) UpdateGroup(ctx context.Context, ref domain.GroupRef, change func(*domain.Routing) error) (updated domain.Group, err error) {
	err = b.withRecord(ctx, ref.QueueRef, func(s *session, q *store.Queue, current *schema.Record) error {
		s.beforeUpdate(ctx, q, current, ref, change)
		var rejection error
		r, err := s.store.Change(ctx, q, func(r *schema.Record) error {
			g := r.Find(ref.Group)
			if rejection = nil; g == nil {
				return errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
			}
			next := g.Routing()
			if rejection = change(&next); rejection != nil {
				return rejection
			}
			if (next.Target == nil) != (g.Target == nil) {
				return errcode.Errorf(errcode.BadManageBody, "a consumer group cannot gain or lose its target; create another group")
			}
			before := g.AttributeBytes()
			if err := s.setRouting(ctx, q, g, next); err != nil {
				return err
			}
			if g.Partner() != "" && g.AttributeBytes() > before { // a subscription above the limit can still be paused or reduced
				return r.CheckPartnerSize(g.Partner())
			}
			return r.CheckRoutingSize()
		})
		if rejection != nil {
			return rejection
		}
		if err != nil {
			return err
		}
		g := r.Find(ref.Group)
		if updated = groupOf(ref.QueueRef, *g); g.Revision == 0 {
			return nil
		}
		return s.announceRoutes(ctx, q, r, g.Redriven)
	})
	return updated, err
}

// beforeUpdate lets a group deliver its backlog before its filter or destination queue changes. It does not wait if only the delivery
// policy changes, or if an HTTP target is paused or reconfigured.
func (s *session) beforeUpdate(ctx context.Context, q *store.Queue, r *schema.Record, ref domain.GroupRef, change func(*domain.Routing) error) {
	g := r.Find(ref.Group)
	if g == nil {
		return
	}
	old, next := g.Routing(), g.Routing()
	err := change(&next)
	if err == nil {
		next.Target, err = s.sealTarget(old.Target, next.Target)
	}
	pauses := next.Delivery.Paused
	next.Delivery = old.Delivery
	switch {
	case err != nil, reflect.DeepEqual(old, next):
	case old.Target.IsHTTP() && *old.Target.HTTP != *next.Target.HTTP:
		// With the old settings, the coordinator detects a new URL or secret and cancels retry delays. Otherwise they expire.
		ctx, cancel := context.WithTimeout(ctx, s.b.drainFor)
		defer cancel()
		_ = s.announceRoutes(ctx, q, r, g.Redriven)
	case !old.Target.IsHTTP() || !pauses:
		s.drainTargets(ctx, ref)
	}
}
