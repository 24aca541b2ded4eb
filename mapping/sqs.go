package mapping

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"golang.org/x/sync/semaphore"
)

// This file has the operations that only the SQS API uses.

// sqsGroupNames are the names for the group that a queue's SQS clients share. The second is used if the first is taken.
var sqsGroupNames = [...]string{"sqs", "sqs-clients"}

// maxConcurrentFinds limits a project's lookups by name, so that thousands of starting consumers cannot fill the servers' request queues.
const maxConcurrentFinds = 32

// QueueNamed finds a queue by name. Unless sure is set, the result may be cached, and the queue deleted.
func (b *Broker) QueueNamed(ctx context.Context, id tenancy.ProjectID, name string, sure bool) (domain.QueueRef, error) {
	return inSession(ctx, b.session, id, func(s *session) (domain.QueueRef, error) {
		return s.queueNamed(ctx, s.finding, name, sure)
	})
}

// queueNamed is QueueNamed. A lookup without the cache takes one of the slots.
func (s *session) queueNamed(ctx context.Context, slots *semaphore.Weighted, name string, sure bool) (domain.QueueRef, error) {
	id := s.store.ID
	if known, ok := s.store.Catalog.CachedID(name); ok && !sure {
		return domain.QueueRef{Project: id, Queue: known}, nil
	}
	waiting, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := slots.Acquire(waiting, 1); err != nil {
		return domain.QueueRef{}, errcode.Wrap(errcode.Unavailable, err)
	}
	defer slots.Release(1)
	queue, err := s.store.Catalog.FindByName(ctx, name)
	if err != nil {
		return domain.QueueRef{}, err
	}
	return domain.QueueRef{Project: id, Queue: queue}, nil
}

// SQSQueue returns a queue's cached settings, and the group that its SQS clients share, or "".
func (b *Broker) SQSQueue(ctx context.Context, ref domain.QueueRef) (found domain.Queue, group domain.GroupID, err error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return found, "", err
	}
	defer release()
	q, r, err := s.store.QueueAndRecord(ctx, ref.Queue)
	if err != nil {
		return found, "", err
	}
	return q.Settings(r), sqsGroupID(r), nil
}

// CurrentSQSQueue is SQSQueue without the cache. It also confirms that the queue still exists.
func (b *Broker) CurrentSQSQueue(ctx context.Context, ref domain.QueueRef) (found domain.Queue, group domain.GroupID, err error) {
	err = b.withRecord(ctx, ref, func(_ *session, q *store.Queue, r *schema.Record) error {
		found, group = q.Settings(r), sqsGroupID(r)
		return nil
	})
	return found, group, err
}

func sqsGroupID(r *schema.Record) domain.GroupID {
	if g := r.SQSGroup(); g != nil {
		return g.ID
	}
	return ""
}

// CreateSQSGroup creates the group that a queue's SQS clients share, unless it exists. It starts at the oldest message.
func (b *Broker) CreateSQSGroup(ctx context.Context, ref domain.QueueRef) (domain.GroupID, error) {
	return b.CreateSQSGroupNamed(ctx, ref, sqsGroupNames[:]...)
}

// CreateSQSGroupNamed is like CreateSQSGroup, but uses the first of names that is not taken. All names must be valid.
func (b *Broker) CreateSQSGroupNamed(ctx context.Context, ref domain.QueueRef, names ...string) (domain.GroupID, error) {
	return inQueue(ctx, b, ref, (*store.Project).ExistingQueue, func(s *session, q *store.Queue) (domain.GroupID, error) {
		limits, err := b.Host.Projects.Project(ctx, ref.Project)
		if err != nil {
			return "", store.ToError(err)
		}
		g := schema.NewGroup("", time.Now())
		g.SQS = true
		s.recordOrigin(ctx, q, domain.NewGroup{}, &g)
		r, err := s.store.Change(ctx, q, func(r *schema.Record) (err error) {
			if r.SQSGroup() != nil {
				return nil // another node created the group first
			}
			for _, g.Name = range names {
				if err = r.AddGroupsWithin([]schema.Group{g}, limits.Limits); !store.Has(err, errcode.GroupExists) {
					return err
				}
			}
			return cmp.Or[error](err, errcode.Errorf(errcode.BadManageBody, "the group of SQS clients needs a name"))
		})
		if err != nil {
			return "", err
		}
		return r.SQSGroup().ID, nil
	})
}

// ChangeSQS updates a queue's SQS attributes. f receives the current attributes, and may be called several times.
func (b *Broker) ChangeSQS(ctx context.Context, ref domain.QueueRef, f func(map[string]string) (domain.SQSChange, error)) error {
	return b.withQueue(ctx, ref, (*store.Project).ExistingQueue, func(s *session, q *store.Queue) error {
		var revised bool
		r, err := s.store.Change(ctx, q, func(r *schema.Record) error {
			old := q.Settings(r).SQS
			change, err := f(old)
			if err == nil {
				err = s.checkHopRedrive(ctx, q.Name, old, change.Attributes)
			}
			if err == nil {
				wasDelayed := q.Settings(r).SendDelay() > 0
				r.Attributes.ChangeSQS(change)
				if isDelayed := q.Settings(r).SendDelay() > 0; isDelayed != wasDelayed {
					r.Attributes.DelaySwitches++
				}
				revised = reviseSubscriptions(r)
			}
			return err
		})
		if err != nil {
			return err
		}
		q.Learn(r)
		if revised {
			if err := s.announceRoutes(ctx, q, r, false); err != nil {
				return err
			}
		}
		defer b.announceFreeing(ref.Project)() // the retention period may be shorter now
		return store.ToError(s.store.Streams.ApplyRetention(ctx, q))
	})
}

// resetDeduplication starts a new scope for the SQS deduplication IDs of a FIFO queue, so that purged messages can be sent again.
func (s *session) resetDeduplication(ctx context.Context, q *store.Queue) error {
	scope := rand.Text()
	_, err := s.store.Change(ctx, q, func(r *schema.Record) error {
		next := make(map[string]string)
		maps.Copy(next, q.Settings(r).SQS)
		next[domain.SQSDeduplicationEpoch] = scope
		r.Attributes.SQS = next
		return nil
	})
	return err
}

// PutSQSTags is like PutTags, with the higher SQS limits on the number and length of tags.
func (b *Broker) PutSQSTags(ctx context.Context, ref domain.QueueRef, tags []domain.Tag) error {
	return b.changeRecord(ctx, ref, func(r *schema.Record) error { return r.PutTagsUpTo(tags, domain.MaxSQSTags) })
}

// UseHandles deletes messages or changes their visibility, and returns an error or nil for each: HandleOfOther for a foreign handle,
// HandleInvalid for an expired one, BadAckWait for too long a timeout. err is set if no entry is known to have succeeded.
func (b *Broker) UseHandles(ctx context.Context, ref domain.GroupRef, uses []domain.HandleUse) (rejected []error, err error) {
	var repeated int
	defer b.reportSettlement(ctx, ref, domain.Live, time.Now(), &repeated, func(s *domain.Settlement) { s.CountUses(uses, rejected, err) })
	err = b.withGroup(ctx, ref, func(s *session, q *store.Queue) error {
		all, handles := make([]*ackEntry, len(uses)), b.sealer.For(ref.Project)
		rejected = make([]error, len(uses))
		for i, u := range uses {
			all[i] = &ackEntry{index: i}
			if all[i].Receipt, err = handles.Open(u.Handle); err != nil || all[i].Ref != ref {
				all[i].err = errcode.Wrap(errcode.HandleOfOther, err)
			} else if q.Restored.Load().Outdates(all[i].Receipt) {
				all[i].err = errcode.Errorf(errcode.HandleInvalid, "the receipt handle was issued before the queue was restored")
			}
		}
		for _, kind := range []domain.Kind{domain.Live, domain.Redriven} {
			run := validEntries(all, func(e *ackEntry) bool { return e.Kind == kind })
			if len(run) == 0 {
				continue
			}
			w := coordinator.UseRequest{Group: ref.Group, Kind: kind}
			for _, e := range run {
				u := uses[e.index]
				w.All = append(w.All, coordinator.Use{Batch: coordinator.BatchIDOf(e.Batch), Seq: e.Seq, Gen: e.Gen, Delete: u.Delete, Hide: u.Hide})
			}
			out, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodApplyHandles, w)
			repeated += out.Repeated
			for i, e := range run {
				if e.err = store.ToError(err); err == nil {
					e.err = out.Err(i)
				}
			}
			b.recordUses(ctx, validEntries(run, nil), uses)
		}
		for i, e := range all {
			rejected[i] = e.err
		}
		return nil
	})
	return rejected, err
}
