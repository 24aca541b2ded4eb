package mapping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// CreateQueue makes a queue. When it returns, every node can use it.
func (b *Broker) CreateQueue(ctx context.Context, id tenancy.ProjectID, q dms.NewQueue) (dms.Queue, error) {
	if err := q.Validate(); err != nil {
		return dms.Queue{}, err
	}
	s, release, err := b.session(ctx, id)
	if err != nil {
		return dms.Queue{}, err
	}
	defer release()
	limits, err := b.Tenants.Project(ctx, id)
	if err != nil {
		return dms.Queue{}, project.ToError(err)
	}
	// Whoever makes a queue again hears that it exists, whatever else is in the way.
	refuse := func(err error) (dms.Queue, error) { return dms.Queue{}, cmp.Or(s.CheckNameFree(ctx, q.Name), err) }
	asleep := b.madeAsleep != nil && b.madeAsleep()
	limit := limitFor(q, limits.Limits)
	if limit.topics && limit.most > 0 {
		if err := b.enableRouting(ctx, id, false); err != nil {
			return dms.Queue{}, err
		}
	}
	existing, done, err := s.countBeforeMaking(ctx, limit, asleep)
	if err != nil {
		return dms.Queue{}, err
	}
	defer done()
	if existing >= limit.most {
		return refuse(limit.exceeded())
	}
	if b.crowded != nil && b.crowded() {
		return refuse(project.ErrNoRoom)
	}
	if err := s.prepareHomes(ctx, existing == 0 && !limit.topics); err != nil {
		return dms.Queue{}, project.ToError(err)
	}
	if err := s.checkHopRedrive(ctx, q.Name, nil, q.SQS); err != nil {
		return refuse(err)
	}
	if q.DeadLetters() {
		// The stream of dead letters is made first. If there is no room for it, the queue cannot be made.
		if err := s.DeadStore.Ensure(ctx); err != nil {
			return dms.Queue{}, project.ToError(err)
		}
	}
	// The id and the creation time are chosen once: a repeated request of ours makes the same queue, and only one of the same
	// name but another id is in the way.
	made := dms.Queue{
		NewQueue: q, Ref: dms.QueueRef{Project: id, Queue: dms.NewQueueID()},
		Created: time.Now().Truncate(time.Millisecond), Retention: cmp.Or(q.KeepFor, dms.Retention),
	}
	config := layout.QueueConfig(made.Ref.Queue, q, made.Created)
	if asleep {
		err = s.MakeAsleep(ctx, made, config)
	} else {
		err = s.makeAwake(ctx, made.Ref.Queue, q.Name, config)
	}
	if err != nil {
		return dms.Queue{}, project.ToError(fmt.Errorf("create queue %s: %w", made.Ref.Queue, err))
	}
	return made, nil
}

// makeAwake makes a queue with its stream.
func (s *session) makeAwake(ctx context.Context, id dms.QueueID, name string, config jetstream.StreamConfig) error {
	for end := time.Now().Add(nameSettles); ; {
		if err := s.CheckNameFree(ctx, name); err != nil {
			return err
		}
		if err := s.MarkName(ctx, name); err != nil {
			return err
		}
		err := s.Create(ctx, config)
		switch {
		case err == nil:
			// A queue of this name may have fallen asleep meanwhile, and left it to the new stream.
			if owner, err := s.OwnerOfName(ctx, name); err != nil || owner != "" {
				return errors.Join(cmp.Or(err, project.NameTaken(name)), s.EndStream(ctx, id, config.Name))
			}
			return nil
		case streams.Code(err) != streams.CodeSubjectsOverlap:
			return err
		case time.Now().After(end):
			return project.NameTaken(name)
		}
		// The name is in use. If no stream in the list has it, one is just being made or deleted, and the list will show
		// in a moment which of the two.
		if !streams.Sleep(ctx, streams.FirstPause) {
			return context.Cause(ctx)
		}
	}
}

// prepareHomes makes the stream of journals with the first queue of a project. If there is no room for it, nobody could
// consume.
func (s *session) prepareHomes(ctx context.Context, first bool) error {
	if !s.b.Serving() {
		return nil // earlier versions would not know it
	}
	if err := s.GroupsStore.Ensure(ctx); err != nil || !first {
		return err
	}
	return s.NoteMigrated(ctx)
}

// nameSettles is how long it may take until the list shows that a queue was made or deleted.
const nameSettles = 2 * time.Second

// Queues lists all queues of the id, newest first.
func (b *Broker) Queues(ctx context.Context, id tenancy.ProjectID) ([]dms.Queue, error) {
	s, release, err := b.session(ctx, id)
	if err != nil {
		return nil, err
	}
	defer release()
	all, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.countVisible(ctx, all); err != nil {
		return nil, err
	}
	queues := make([]dms.Queue, len(all))
	for i, q := range all {
		queues[i] = q.Queue
		if q.Record != nil { // otherwise it stands as it was made, so that it can be deleted
			queues[i].Groups = len(q.Record.Groups)
			q.Record.Attributes.Apply(&queues[i])
		}
	}
	return queues, nil
}

// Queue returns one queue with its present counters.
func (b *Broker) Queue(ctx context.Context, ref dms.QueueRef) (dms.Queue, error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return dms.Queue{}, err
	}
	defer release()
	found, state, err := s.ReadQueue(ctx, ref)
	if err != nil {
		return dms.Queue{}, err
	}
	q, err := s.Queue(ctx, ref.Queue)
	if err != nil {
		return dms.Queue{}, err
	}
	r, err := s.FreshRecord(ctx, q)
	if err != nil {
		return dms.Queue{}, err
	}
	if state, err = s.VisibleState(ctx, q, state); err != nil {
		return dms.Queue{}, err
	}
	found.Messages, found.Groups = int64(state.Msgs), len(r.Groups)
	r.Attributes.Apply(&found)
	return found, nil
}

// DeleteQueue removes the queue with its messages, groups and dead letters.
func (b *Broker) DeleteQueue(ctx context.Context, ref dms.QueueRef) error {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return err
	}
	defer release()
	found, _, err := s.ReadQueue(ctx, ref)
	if project.Unreadable(err) { // all that matters here is its name, which is free when there is no queue that has it
		found, err = dms.Queue{Ref: ref}, nil
	}
	if err != nil {
		return err
	}
	s.drainTargets(ctx, dms.GroupRef{QueueRef: ref})
	endHome := func() {
		s.EndHome(ctx, &project.Queue{Queue: found})
		s.Drop(ref.Queue)
	}
	if err := s.EndStreams(ctx, ref.Queue, endHome); err != nil {
		return project.ToError(fmt.Errorf("delete queue %s: %w", ref.Queue, err))
	}
	_ = s.Host.Unreadable.Note("queue "+string(ref.Queue), nil) // whatever its record was
	// The queue is gone; what is left of it cannot be reached by anyone, since ids
	// are never used again. Failing to remove it costs space, not correctness.
	err = errors.Join(
		s.Records.Purge(ctx, layout.QueueCtlKeys(ref.Queue)...),
		s.ReleaseName(ctx, found.Name, ref.Queue),
		s.Purge(ctx, layout.GroupsStream, layout.JournalPrefix+layout.QueueToken(ref.Queue), 0),
		s.Purge(ctx, layout.DeadStream, layout.DeadQueueFilter(ref.Queue), 0),
		s.Purge(ctx, layout.DeadStream, layout.RedrivenQueueFilter(ref.Queue), 0),
		s.Purge(ctx, layout.AsideStream, layout.CopiesFilter(ref.Queue), 0),
		s.Purge(ctx, layout.DelayStream, layout.DelayFilter(ref.Queue), 0),
		s.Purge(ctx, layout.DelayStream, layout.DueFilter(ref.Queue), 0),
	)
	if err != nil {
		s.Log.LogAttrs(ctx, slog.LevelWarn, "failed to clean up a deleted queue; some of its data remains", slog.String("queue", string(ref.Queue)), slog.Any("err", err))
	}
	return nil
}
