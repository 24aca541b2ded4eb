package mapping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"dms/mapping/domain"
	"dms/mapping/migrate"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/mapping/settings"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// CreateQueue creates a queue. When it returns, every node can use the queue.
func (b *Broker) CreateQueue(ctx context.Context, id tenancy.ProjectID, q domain.NewQueue) (domain.Queue, error) {
	if err := q.Validate(); err != nil {
		return domain.Queue{}, err
	}
	s, release, err := b.session(ctx, id)
	if err != nil {
		return domain.Queue{}, err
	}
	defer release()
	limits, err := b.Host.Projects.Project(ctx, id)
	if err != nil {
		return domain.Queue{}, store.ToError(err)
	}
	// "Queue exists" takes precedence over any other rejection, so that a repeated creation always gets that error.
	reject := func(err error) (domain.Queue, error) {
		return domain.Queue{}, cmp.Or(s.store.Catalog.CheckNameFree(ctx, q.Name), err)
	}
	hibernated := b.Host.Capacity.Hibernates()
	limit := limitFor(q, limits.Limits)
	if limit.topics && limit.limit > 0 {
		if err := s.enableRouting(ctx); err != nil {
			return domain.Queue{}, err
		}
	}
	existing, done, err := s.countBeforeCreate(ctx, limit, hibernated)
	if err != nil {
		return domain.Queue{}, err
	}
	defer done()
	if existing >= limit.limit {
		return reject(limit.exceeded())
	}
	if b.Host.Capacity.NearStreamLimit() {
		return reject(store.ErrNoRoom)
	}
	if err := s.prepareJournals(ctx, existing == 0); err != nil {
		return domain.Queue{}, store.ToError(err)
	}
	if err := s.checkHopRedrive(ctx, q.Name, nil, q.SQS); err != nil {
		return reject(err)
	}
	if q.DeadLetters() {
		// Create the dead-letter stream first. If the cluster has no capacity for it, the queue must not be created.
		if err := s.store.DeadStore.Ensure(ctx); err != nil {
			return domain.Queue{}, store.ToError(err)
		}
	}
	// The ID and time are chosen once, so internal retries are idempotent. Only the same name with another ID is a conflict.
	created := domain.Queue{
		NewQueue: q, Ref: domain.QueueRef{Project: id, Queue: domain.NewQueueID()},
		Created: time.Now().Truncate(time.Millisecond), Retention: cmp.Or(q.KeepFor, domain.Retention),
	}
	config := schema.QueueConfig(created.Ref.Queue, q, created.Created)
	if hibernated {
		err = s.store.Catalog.CreateHibernated(ctx, created, config)
	} else {
		err = s.createWithStream(ctx, created.Ref.Queue, q.Name, config)
	}
	if err != nil {
		return domain.Queue{}, store.ToError(fmt.Errorf("create queue %s: %w", created.Ref.Queue, err))
	}
	settings.Record(audit.NotesOf(ctx), created, settings.Snapshot{}, settings.Of(created, new(schema.Record)))
	return created, nil
}

func (s *session) createWithStream(ctx context.Context, id domain.QueueID, name string, config jetstream.StreamConfig) error {
	for end := time.Now().Add(nameListingTimeout); ; {
		if err := s.store.Catalog.CheckNameFree(ctx, name); err != nil {
			return err
		}
		if err := s.store.Catalog.MarkName(ctx, name); err != nil {
			return err
		}
		err := s.store.Streams.Create(ctx, config)
		switch {
		case err == nil:
			// Another queue with this name may have hibernated meanwhile, and released the subject that reserves the name.
			if owner, err := s.store.Catalog.OwnerOfName(ctx, name); err != nil || owner != "" {
				return errors.Join(cmp.Or(err, store.NameTaken(name)), s.store.Streams.EndStream(ctx, id, config.Name))
			}
			return nil
		case jsclient.Code(err) != jsclient.CodeSubjectsOverlap:
			return err
		case time.Now().After(end):
			return store.NameTaken(name)
		}
		// The name is in use, but no listed stream has it. A stream is being created or deleted, so wait and try again.
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return context.Cause(ctx)
		}
	}
}

// prepareJournals creates the stream of journals with a project's first queue, because no queue can be consumed without it.
func (s *session) prepareJournals(ctx context.Context, first bool) error {
	if first {
		if err := migrate.MarkNew(ctx, s.store); err != nil {
			return err
		}
	}
	return s.store.GroupsStore.Ensure(ctx)
}

// nameListingTimeout is how long a queue's creation or deletion may take to appear in the stream listing.
const nameListingTimeout = 2 * time.Second

// Queues lists all queues of a project, newest first.
func (b *Broker) Queues(ctx context.Context, id tenancy.ProjectID) ([]domain.Queue, error) {
	return inSession(ctx, b.readingSession, id, func(s *session) ([]domain.Queue, error) {
		all, err := s.store.Catalog.List(ctx, domain.WithCounts)
		if err != nil {
			return nil, err
		}
		if err := s.countVisible(ctx, all); err != nil {
			return nil, err
		}
		return currentSettings(all), nil
	})
}

// SelectQueues returns the first limit queues by name that wanted accepts. The number of its requests depends only on its result.
func (b *Broker) SelectQueues(ctx context.Context, id tenancy.ProjectID, detail domain.Detail, limit int, wanted func(id domain.QueueID, name string) bool) ([]domain.Queue, error) {
	return inSession(ctx, b.readingSession, id, func(s *session) ([]domain.Queue, error) {
		selected, err := s.store.Catalog.Select(ctx, detail, limit, wanted)
		if err == nil && detail == domain.WithCounts {
			err = s.countVisible(ctx, selected)
		}
		if err != nil {
			return nil, err
		}
		return currentSettings(selected), nil
	})
}

// currentSettings applies each queue's record to the settings that the queue was created with.
func currentSettings(all []store.Listed) []domain.Queue {
	queues := make([]domain.Queue, len(all))
	for i, q := range all {
		queues[i] = q.Queue
		if q.Record != nil { // a queue with an unreadable record is listed with its original settings, so that it can be deleted
			queues[i].Groups = len(q.Record.Groups)
			q.Record.Attributes.Apply(&queues[i])
		}
	}
	return queues
}

// Queue returns one queue with its current counters.
func (b *Broker) Queue(ctx context.Context, ref domain.QueueRef) (domain.Queue, error) {
	return inSession(ctx, b.session, ref.Project, func(s *session) (domain.Queue, error) {
		found, _, _, _, err := s.readQueue(ctx, ref)
		return found, err
	})
}

// readQueue bypasses the caches. It returns a queue with its current settings and counters, and the visible state of its stream.
func (s *session) readQueue(ctx context.Context, ref domain.QueueRef) (
	found domain.Queue, q *store.Queue, r *schema.Record, state jetstream.StreamState, err error,
) {
	if found, state, err = s.store.Catalog.ReadQueue(ctx, ref); err == nil {
		q, err = s.store.Queue(ctx, ref.Queue)
	}
	if err == nil {
		r, err = s.store.FreshRecord(ctx, q)
	}
	if err == nil {
		state, err = s.coordinators.VisibleState(ctx, q, state)
	}
	if err != nil {
		return domain.Queue{}, nil, nil, state, err
	}
	found.Messages, found.Groups = int64(state.Msgs), len(r.Groups)
	r.Attributes.Apply(&found)
	return found, q, r, state, nil
}

// Policy returns the access policy of a queue or topic, or nil if none is enforced.
func (b *Broker) Policy(ctx context.Context, ref domain.QueueRef, wanted policy.Freshness) (*policy.Policy, error) {
	return inSession(ctx, b.readingSession, ref.Project, func(s *session) (*policy.Policy, error) {
		q, err := s.knownQueue(ctx, ref.Queue)
		if err != nil {
			return nil, err
		}
		return s.store.Policy(ctx, q, wanted)
	})
}

// knownQueue does no I/O for a queue that this node has used, although it may have been deleted since.
func (s *session) knownQueue(ctx context.Context, id domain.QueueID) (q *store.Queue, err error) {
	q, known := s.store.KnownQueue(id)
	if !known {
		domain.NotifyStreamWait(ctx)
		q, _, err = s.store.QueueAndRecord(ctx, id)
	}
	return q, err
}

// DeleteQueue removes the queue with its messages, groups and dead letters.
func (b *Broker) DeleteQueue(ctx context.Context, ref domain.QueueRef) error {
	return b.deleteQueue(ctx, ref, func(s *session, q *store.Queue) error {
		s.drainTargets(ctx, domain.GroupRef{QueueRef: ref})
		b.Node.Freeing.Announce(ref.Project)
		return s.store.Streams.EndStreams(ctx, ref.Queue, func() {
			s.coordinators.EndCoordinator(ctx, q)
			s.store.Drop(ref.Queue)
		})
	})
}

// deleteQueue calls end, which deletes the queue's stream and record, and then removes the rest of the queue.
func (b *Broker) deleteQueue(ctx context.Context, ref domain.QueueRef, end func(*session, *store.Queue) error) error {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return err
	}
	defer release()
	found, _, err := s.store.Catalog.ReadQueue(ctx, ref)
	if store.Unreadable(err) { // only the queue's name is needed, and deleting the queue frees the name anyway
		found, err = domain.Queue{Ref: ref}, nil
	}
	if err != nil {
		return err
	}
	audit.NotesOf(ctx).Name(string(ref.Queue), found.Name)
	var before settings.Snapshot
	if r, err := s.store.FreshRecord(ctx, &store.Queue{Queue: found}); err == nil { // an unreadable record must not prevent the deletion
		before = settings.Of((&store.Queue{Queue: found}).Settings(r), r)
	}
	defer b.Node.Freeing.Announce(ref.Project)
	if err := end(s, &store.Queue{Queue: found}); err != nil {
		return store.ToError(fmt.Errorf("delete queue %s: %w", ref.Queue, err))
	}
	settings.RecordShared(audit.NotesOf(ctx), found, before, settings.Snapshot{})
	_ = s.store.Host.Unreadable.Note("queue "+string(ref.Queue), nil) // clear any report that the queue's record is unreadable
	// Leftover data is unreachable, because IDs are never reused, so a failed cleanup only wastes space.
	err = errors.Join(
		s.store.Records.Purge(ctx, schema.QueueCtlKeys(ref.Queue)...),
		s.store.Catalog.ReleaseName(ctx, found.Name, ref.Queue),
		s.store.Account.Purge(ctx, schema.GroupsStream, schema.JournalPrefix+schema.QueueToken(ref.Queue), 0),
		s.store.Account.PurgeIfAny(ctx, schema.DeadStream, schema.DeadQueueFilter(ref.Queue)),
		s.store.Account.PurgeIfAny(ctx, schema.DeadStream, schema.RedrivenQueueFilter(ref.Queue)),
		s.store.Account.PurgeIfAny(ctx, schema.SpillStream, schema.CopiesFilter(ref.Queue)),
		s.store.Account.PurgeIfAny(ctx, schema.DelayStream, schema.DelayFilter(ref.Queue)),
	)
	if err != nil {
		s.store.Log.LogAttrs(ctx, slog.LevelWarn, "failed to clean up a deleted queue; some of its data remains", slog.String("queue", string(ref.Queue)), slog.Any("err", err))
	}
	return nil
}

// CachedNames returns the names of a queue and its group without I/O. They are empty unless a request has used them on this node.
func (b *Broker) CachedNames(ref domain.GroupRef) (queue, group string) {
	s := b.existingSession(ref.Project)
	if s == nil {
		return "", ""
	}
	q, ok := s.store.KnownQueue(ref.Queue)
	if !ok {
		return "", ""
	}
	return q.Name, q.CachedGroupName(ref.Group)
}

// UpdateQueue writes the queue's record, and then the stream's retention. After a crash in between, the next update applies that.
func (b *Broker) UpdateQueue(ctx context.Context, ref domain.QueueRef, c domain.QueueChange) (domain.Queue, error) {
	if err := c.Validate(); err != nil {
		return domain.Queue{}, err
	}
	s, q, release, err := b.openQueue(ctx, ref, (*store.Project).ExistingQueue)
	if err != nil {
		return domain.Queue{}, err
	}
	defer release()
	if q.IsTopic() && c.Keep != nil && *c.Keep != q.Keep {
		return domain.Queue{}, errcode.Errorf(errcode.BadManageBody, "keep cannot be changed for a topic")
	}
	if c.MaxConsumeCount != nil && *c.MaxConsumeCount > 0 {
		if err := s.store.DeadStore.Ensure(ctx); err != nil {
			return domain.Queue{}, store.ToError(err)
		}
	}
	r, err := s.store.Change(ctx, q, func(r *schema.Record) error {
		r.Attributes.Change(c)
		if now := q.Settings(r); !now.DeadLetters() && now.DeadQueueID() != "" {
			// Otherwise a caller could re-enable dead-lettering, and so use the old dead-letter queue without permission.
			r.Attributes.SQS = maps.Clone(now.SQS)
			for _, name := range []string{domain.SQSRedrivePolicy, domain.SQSDeadQueue, domain.SQSDeadQueueARN} {
				delete(r.Attributes.SQS, name)
			}
			// Keep one key: an empty map is not stored, which would restore the queue's creation-time attributes.
			r.Attributes.SQS[domain.SQSDeadQueue] = ""
		}
		return nil
	})
	if err != nil {
		return domain.Queue{}, err
	}
	q.Learn(r)
	defer b.announceFreeing(ref.Project)() // the queue may keep fewer messages now
	if err := s.store.Streams.ApplyRetention(ctx, q); err != nil {
		return domain.Queue{}, store.ToError(err)
	}
	if c.Keep != nil {
		s.coordinators.StartRemoving(ctx, q, r)
	}
	return b.Queue(ctx, ref)
}
