package mapping

import (
	"context"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"

	"github.com/nats-io/nats.go/jetstream"
)

// This file has the operations that only definitions files use.

// Configurations lists all queues of a project with their groups and tags, without counters.
func (b *Broker) Configurations(ctx context.Context, id tenancy.ProjectID) ([]domain.Configuration, error) {
	return inSession(ctx, b.readingSession, id, func(s *session) ([]domain.Configuration, error) {
		listed, err := s.store.Catalog.List(ctx, domain.WithSettings)
		all := make([]domain.Configuration, len(listed))
		for i, q := range currentSettings(listed) {
			r := listed[i].Record
			if all[i].Queue, all[i].Unreadable = q, r == nil; r == nil {
				continue
			}
			all[i].SQSGroup, all[i].Tags, all[i].HasSharedTopics = sqsGroupID(r), r.AllTags(), len(r.SharedTopics) > 0
			for _, g := range r.Groups {
				all[i].Groups = append(all[i].Groups, groupOf(q.Ref, g))
			}
		}
		return all, err
	})
}

// SetOwner changes the owner of a group, or of the queue if ref names no group.
func (b *Broker) SetOwner(ctx context.Context, ref domain.GroupRef, owner string) error {
	return b.changeRecord(ctx, ref.QueueRef, func(r *schema.Record) error {
		if ref.Group == "" {
			r.Attributes.Owner = new(schema.NewOwner(ref.Queue, owner))
		} else if g := r.Find(ref.Group); g != nil {
			g.Owner = schema.NewOwner(g.ID, owner)
		} else {
			return &errcode.Error{Code: errcode.GroupNotFound}
		}
		return nil
	})
}

// CountLoss counts the messages that the deletion of a group would lose, or of the queue if ref names no group: delayed, stored or
// unsettled, redriven and dead ones. It counts in that order, in which messages move, so that none is missed. A subscriber from
// another project does not learn of delayed messages.
func (b *Broker) CountLoss(ctx context.Context, ref domain.GroupRef, caller tenancy.ProjectID) (n int64, err error) {
	err = b.withQueue(ctx, ref.QueueRef, (*store.Project).CachedQueue, func(s *session, q *store.Queue) (err error) {
		if caller == ref.Project {
			if n, err = s.countDelayed(ctx, ref.Queue); err != nil {
				return err
			}
		}
		r, err := s.store.FreshRecord(ctx, q)
		if err != nil {
			return err
		}
		var state jetstream.StreamState
		if !r.Stream.Hibernated() { // this also finds out if the queue was deleted
			if _, state, err = s.store.Catalog.ReadQueue(ctx, ref.QueueRef); err == nil {
				state, err = s.coordinators.VisibleState(ctx, q, state)
			}
		}
		if ref.Group == "" {
			n += int64(state.Msgs)
			state.Msgs = 0 // which leaves only redriven messages in the backlogs
		}
		for _, g := range r.Groups {
			if err == nil && (ref.Group == "" || ref.Group == g.ID) {
				var c domain.Counters
				c, err = s.counters(ctx, q, g, state, domain.GroupView{Counters: true, DeadLetters: true})
				n += c.Available + c.DeadAvailable
			}
		}
		return err
	})
	return n, store.ToError(err)
}

// countDelayed needs only one request for a queue without delayed messages.
func (s *session) countDelayed(ctx context.Context, id domain.QueueID) (int64, error) {
	if found, err := s.hasDelayed(ctx, id); err != nil || !found {
		return 0, err
	}
	n, err := s.store.Account.CountToEnd(ctx, schema.DelayStream, schema.DelayFilter(id), 1)
	return int64(n), err
}
