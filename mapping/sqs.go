package mapping

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"time"

	"dms/mapping/dms"
	"dms/mapping/home"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy"
)

// What only clients of Amazon SQS need.

// sqsGroupNames are names for the consumer group from which all SQS clients of a queue receive. If another group has the first
// one, the second is taken.
var sqsGroupNames = [...]string{"sqs", "sqs-clients"}

// QueueNamed finds a queue by its name. Unless sure is set, what was found before may be returned, though the queue was deleted
// since.
func (b *Broker) QueueNamed(ctx context.Context, id tenancy.ProjectID, name string, sure bool) (dms.QueueRef, error) {
	s, release, err := b.session(ctx, id)
	if err != nil {
		return dms.QueueRef{}, err
	}
	defer release()
	if known, ok := s.queueNames.Load(name); ok && !sure {
		return dms.QueueRef{Project: id, Queue: known.(dms.QueueID)}, nil
	}
	s.queueNames.Delete(name)
	queue, err := s.FindByName(ctx, name)
	if err != nil {
		return dms.QueueRef{}, err
	}
	s.queueNames.Store(name, queue)
	return dms.QueueRef{Project: id, Queue: queue}, nil
}

// SQSQueue returns what this node knows of a queue, and the group from which all its SQS clients receive, "" if there is none.
func (b *Broker) SQSQueue(ctx context.Context, ref dms.QueueRef) (found dms.Queue, group dms.GroupID, err error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return found, "", err
	}
	defer release()
	q, err := s.Queue(ctx, ref.Queue)
	if err != nil {
		return found, "", err
	}
	r, err := s.RecordOf(ctx, q)
	if err != nil {
		return found, "", err
	}
	found = q.Settings(r)
	if g := r.SQSGroup(); g != nil {
		group = g.ID
	}
	return found, group, nil
}

// MakeSQSGroup makes that group, if it is not there. It begins at the oldest message.
func (b *Broker) MakeSQSGroup(ctx context.Context, ref dms.QueueRef) (dms.GroupID, error) {
	return b.MakeSQSGroupNamed(ctx, ref, sqsGroupNames[:]...)
}

// MakeSQSGroupNamed is MakeSQSGroup with the first of the valid group names that is free.
func (b *Broker) MakeSQSGroupNamed(ctx context.Context, ref dms.QueueRef, names ...string) (dms.GroupID, error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return "", err
	}
	defer release()
	limits, err := b.Tenants.Project(ctx, ref.Project)
	if err != nil {
		return "", project.ToError(err)
	}
	q, err := s.ExistingQueue(ctx, ref)
	if err != nil {
		return "", err
	}
	g := layout.NewGroup("", time.Now())
	g.SQS = true
	s.noteOrigin(ctx, q, dms.NewGroup{}, &g)
	r, err := s.Change(ctx, q, func(r *layout.Record) (err error) {
		if r.SQSGroup() != nil {
			return nil // another node was faster
		}
		for _, g.Name = range names {
			if err = r.AddGroupsWithin([]layout.Group{g}, limits.Limits); !project.Has(err, dms.GroupExists) {
				return err
			}
		}
		return cmp.Or[error](err, dms.Errorf(dms.BadManageBody, "the group of SQS clients needs a name"))
	})
	if err != nil {
		return "", err
	}
	return r.SQSGroup().ID, nil
}

// ChangeSQS changes what an SQS client has set for a queue, by a function that gets what is set. It may be called several times.
func (b *Broker) ChangeSQS(ctx context.Context, ref dms.QueueRef, f func(map[string]string) (dms.SQSChange, error)) error {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return err
	}
	defer release()
	q, err := s.ExistingQueue(ctx, ref)
	if err != nil {
		return err
	}
	var revised bool
	r, err := s.Change(ctx, q, func(r *layout.Record) error {
		old := q.Settings(r).SQS
		change, err := f(old)
		if err == nil {
			err = s.checkHopRedrive(ctx, q.Name, old, change.Attributes)
		}
		if err == nil {
			r.Attributes.ChangeSQS(change)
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
	return project.ToError(s.ApplyRetention(ctx, q))
}

// resetDeduplication starts a new scope for the SQS deduplication IDs of a FIFO queue, so that purged messages can be sent again.
func (s *session) resetDeduplication(ctx context.Context, q *project.Queue) error {
	scope := rand.Text()
	_, err := s.Change(ctx, q, func(r *layout.Record) error {
		next := make(map[string]string)
		maps.Copy(next, q.Settings(r).SQS)
		next[dms.SQSForgot] = scope
		r.Attributes.SQS = next
		return nil
	})
	return err
}

// PutSQSTags is PutTags for an SQS client, which may have more and longer ones.
func (b *Broker) PutSQSTags(ctx context.Context, ref dms.QueueRef, tags []dms.Tag) error {
	return b.changeRecord(ctx, ref, func(r *layout.Record) error { return r.PutTagsUpTo(tags, dms.MaxSQSTags) })
}

// UseHandles deletes messages, or changes when they are offered again. It returns for each why that had no effect, nil if it
// had, and an error if nothing is known to have had any. The codes are HandleOfOther for what is no handle of the group,
// HandleInvalid for one that has ended, and BadAckWait for a time that is too long.
func (b *Broker) UseHandles(ctx context.Context, ref dms.GroupRef, uses []dms.HandleUse) (refused []error, err error) {
	defer b.reportSettlement(ctx, ref, dms.Live, time.Now(), func(s *dms.Settlement) { s.CountUses(uses, refused, err) })
	err = b.withGroup(ctx, ref, func(s *session, q *project.Queue) error {
		all := make([]*entry, len(uses))
		refused = make([]error, len(uses))
		for i, u := range uses {
			all[i] = &entry{index: i}
			if all[i].Receipt, err = b.sealer.Open(ref.Project, u.Handle); err != nil || all[i].Ref != ref {
				all[i].err = dms.Wrap(dms.HandleOfOther, err)
			} else if q.Restored.Load().Outdates(all[i].Receipt) {
				all[i].err = dms.Errorf(dms.HandleInvalid, "the receipt handle was issued before the queue was restored")
			}
		}
		for _, kind := range []dms.Kind{dms.Live, dms.Redriven} {
			run := good(all, func(e *entry) bool { return e.Kind == kind })
			if len(run) == 0 {
				continue
			}
			w := home.UseRequest{Group: ref.Group, Kind: kind}
			for _, e := range run {
				u := uses[e.index]
				w.All = append(w.All, home.Use{Batch: e.Batch[:], Seq: e.Seq, Gen: e.Gen, Delete: u.Delete, Hide: u.Hide})
			}
			out, err := home.Ask(ctx, s.Homes, q, home.ToUse, w)
			for i, e := range run {
				if e.err = project.ToError(err); err == nil {
					e.err = out.Refused[i].Error()
				}
			}
			b.noteAcknowledged(ctx, good(run, nil), false)
		}
		for i, e := range all {
			refused[i] = e.err
		}
		return nil
	})
	return refused, err
}
