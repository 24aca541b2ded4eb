package mapping

import (
	"context"
	"errors"
	"slices"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"
)

// FindShared is the only way from one project into another. Accounts stay isolated: whatever follows it uses the owner's session.

// maxSharedFinds limits the lookups of all other projects in one project, so that they cannot delay its own. Each has one.
const maxSharedFinds = 4

// FindShared finds the queue or topic of owner whose policy, or with orSubscribed a subscription, admits another project's request.
// Otherwise the error is always QueueNotFound. It works in a frozen project, so that only a partner learns of the freeze.
func (b *Broker) FindShared(ctx context.Context, owner tenancy.ProjectID, name string, r policy.Request, orSubscribed, uncached bool) (domain.QueueRef, error) {
	notFound := &errcode.Error{Code: errcode.QueueNotFound}
	if _, err := b.Host.Projects.Project(ctx, owner); err != nil || r.From == "" || r.From == owner {
		if restoring, _ := b.Host.Projects.Suspended(owner); restoring && err != nil {
			return domain.QueueRef{}, coordinator.ErrFrozen
		}
		return domain.QueueRef{}, notFound
	}
	s, release, err := b.readingSession(ctx, owner)
	if err != nil {
		return domain.QueueRef{}, errcode.Wrap(errcode.Unavailable, err)
	}
	defer release()
	for ; ; uncached = true { // the cached name may be that of a deleted queue
		ref, err := s.queueNamedFor(ctx, r.From, name, uncached)
		missing, admitted := err != nil, false
		if !missing {
			admitted, err = s.admits(ctx, ref.Queue, &r, orSubscribed)
		}
		switch {
		case admitted:
			return ref, nil
		case err != nil && !store.Has(err, errcode.QueueNotFound) && !errors.Is(err, stored.ErrUnreadable):
			return domain.QueueRef{}, errcode.Wrap(errcode.Unavailable, err)
		case uncached || missing:
			return domain.QueueRef{}, notFound
		}
	}
}

// queueNamedFor is queueNamed for another project.
func (s *session) queueNamedFor(ctx context.Context, partner tenancy.ProjectID, name string, uncached bool) (ref domain.QueueRef, err error) {
	if _, cached := s.store.Catalog.CachedID(name); cached && !uncached {
		return s.queueNamed(ctx, s.findingShared, name, false)
	}
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	err = s.partnerFinds.do(ctx, partner, func() (err error) {
		ref, err = s.queueNamed(ctx, s.findingShared, name, uncached)
		return err
	})
	return ref, err
}

func (s *session) admits(ctx context.Context, id domain.QueueID, r *policy.Request, orSubscribed bool) (bool, error) {
	q, err := s.knownQueue(ctx, id)
	if err != nil {
		return false, err
	}
	if _, d, err := s.store.Decide(ctx, q, r, policy.Notified); err != nil || d.Allowed || !orSubscribed {
		return d.Allowed, err
	}
	record, err := s.store.FreshRecord(ctx, q)
	return err == nil && slices.ContainsFunc(record.Groups, func(g schema.Group) bool { return g.Routing().Target.DeliversTo(r.From) }), err
}

// CancelSharedMessage is CancelMessage for a message that the account of another project has sent.
func (b *Broker) CancelSharedMessage(ctx context.Context, ref domain.QueueRef, id domain.MessageID, sender string) error {
	return b.withQueue(ctx, ref, (*store.Project).CachedQueue, func(s *session, _ *store.Queue) error {
		return s.cancelError(ctx, ref, b.canceller.CancelFrom(ctx, s.store, ref.Queue, id, sender))
	})
}

// WithSharedQueue implements forward.Partners.
func (b *Broker) WithSharedQueue(ctx context.Context, d domain.Destination, delivery policy.Request, f func(*store.Project, forward.Notifier, *store.Queue) error) error {
	_, name := d.Shared()
	for uncached := false; ; uncached = true {
		ref, err := b.FindShared(ctx, d.Project, name, delivery, false, uncached)
		if err != nil {
			return err
		}
		s, q, release, err := b.openQueue(ctx, ref, (*store.Project).CachedQueue)
		if err == nil {
			err = func() error {
				defer release()
				_ = s.noteSharedTopic(ctx, q, delivery.SourceARN) // the next batch tries again
				return f(s.store, s.coordinators, q)
			}()
		}
		if uncached || !store.Has(err, errcode.QueueNotFound) {
			return err
		}
	}
}

// NoteSharedTopic adds the ARN of another project's topic, without a region, to those that SharedTopics returns.
func (b *Broker) NoteSharedTopic(ctx context.Context, ref domain.QueueRef, arn string) error {
	return b.withRecord(ctx, ref, func(s *session, q *store.Queue, _ *schema.Record) error { return s.noteSharedTopic(ctx, q, arn) })
}

func (s *session) noteSharedTopic(ctx context.Context, q *store.Queue, arn string) error {
	known := func(r *schema.Record) bool {
		return slices.Contains(r.SharedTopics, arn) || !hasRoomForTopic(r.SharedTopics, arn)
	}
	if r, err := s.store.RecordOf(ctx, q); err != nil || known(r) {
		return err
	}
	_, err := s.store.Change(ctx, q, func(r *schema.Record) error {
		if !known(r) {
			r.SharedTopics = append(slices.Clip(r.SharedTopics), arn)
		}
		return nil
	})
	return err
}

// hasRoomForTopic keeps the topics of one project from filling a queue's list.
func hasRoomForTopic(listed []string, arn string) bool {
	account, _ := policy.SplitARN(arn)
	ofAccount := 0
	for _, other := range listed {
		if owner, _ := policy.SplitARN(other); owner == account {
			ofAccount++
		}
	}
	return ofAccount < domain.MaxSharedTopics && len(listed) < domain.MaxAllSharedTopics
}

// ForgetSharedTopic undoes NoteSharedTopic.
func (b *Broker) ForgetSharedTopic(ctx context.Context, ref domain.QueueRef, arn string) error {
	return b.changeRecord(ctx, ref, func(r *schema.Record) error {
		r.SharedTopics = slices.DeleteFunc(slices.Clone(r.SharedTopics), func(other string) bool { return other == arn })
		return nil
	})
}

// SharedTopics returns the topics of other projects to which a queue may be subscribed. Only the topics know whether it still is.
func (b *Broker) SharedTopics(ctx context.Context, ref domain.QueueRef) (arns []string, err error) {
	err = b.withRecord(ctx, ref, func(_ *session, _ *store.Queue, r *schema.Record) error {
		arns = slices.Sorted(slices.Values(r.SharedTopics))
		return nil
	})
	return arns, err
}
