package mapping

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// This file hibernates idle queues; store/hibernation.go resumes them. store/DESIGN.md explains why no message is lost.

// CheckIdle reports whether this node agrees that a queue hibernates. The caller fills in Replicas.
func (b *Broker) CheckIdle(q schema.IdleCheckRequest) schema.IdleCheckResponse {
	r := schema.IdleCheckResponse{User: schema.User{Node: b.Host.Node, Process: b.Node.Name()}}
	if !q.Replicas {
		unused := q.Unused
		if s := b.existingSession(q.Queue.Project); s != nil && s.coordinators.CoordinatorOf(q.Queue.Queue) != nil {
			unused = 0 // the coordinator stops only if it has been idle that long, and its end does not count as a use
		}
		b.Node.LetGoUnused(q.Queue, q.Unused)
		for end := time.Now().Add(coordinatorStopTimeout); ; {
			if r.Rests = b.Host.ReleaseStream(q.Queue.Queue, unused); r.Rests || time.Now().After(end) || !tick.Sleep(b.base, jsclient.FirstPause) {
				break
			}
		}
	}
	return r
}

// coordinatorStopTimeout is how long a hibernation check waits for the queue's coordinator to stop.
const coordinatorStopTimeout = 200 * time.Millisecond

var errQueueInUse = errors.New("the queue is used")

// Hibernate hibernates a queue that is empty and has been unused on all nodes for that long. It reports whether the queue hibernates.
func (b *Broker) Hibernate(ctx context.Context, ref domain.QueueRef, unused time.Duration) (bool, error) {
	if frozen, _ := b.Host.Projects.Suspended(ref.Project); frozen {
		return false, nil
	}
	return inSession(ctx, b.session, ref.Project, func(s *session) (bool, error) {
		info, hibernated, err := s.store.Streams.FindStream(ctx, ref.Queue, nil)
		if hibernated != nil || jsclient.NoStream(err) {
			return hibernated != nil, nil
		}
		if err != nil {
			return false, store.ToError(err)
		}
		since, long := info.Created, unused
		if info.State.LastTime.After(since) {
			since, long = info.State.LastTime, max(unused, info.Config.Duplicates) // outlast the last deduplication window
		}
		if info.State.Msgs > 0 || time.Since(since) < long {
			return false, nil
		}
		err = s.hibernate(ctx, ref, info.Config, unused)
		if errors.Is(err, errQueueInUse) {
			return false, nil
		}
		return err == nil, store.ToError(err)
	})
}

func (s *session) hibernate(ctx context.Context, ref domain.QueueRef, config jetstream.StreamConfig, unused time.Duration) error {
	found, err := schema.ParseQueueConfig(ref, config)
	if err != nil {
		return err
	}
	if delayed, err := s.hasDelayed(ctx, ref.Queue); err != nil || delayed {
		return errors.Join(err, errQueueInUse)
	}
	q, err := s.store.Queue(ctx, ref.Queue)
	if err != nil {
		return err
	}
	r, err := s.store.FreshRecord(ctx, q)
	if err != nil {
		return err
	}
	if r.Stream.Hibernated() { // already hibernating, but its last stream was not deleted
		return s.store.Streams.RemoveStreams(ctx, ref.Queue, r.Stream.Number)
	}
	attempt := rand.Text()
	r, err = s.store.Change(ctx, q, func(r *schema.Record) error {
		if r.Stream.Hibernated() {
			return errQueueInUse
		}
		r.Stream.Closing = attempt
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.finishHibernation(ctx, q, r, config, found.Name, unused); err != nil {
		s.abandonHibernation(ctx, q, attempt)
		return err
	}
	return s.store.Streams.EndStream(ctx, ref.Queue, config.Name)
}

// abandonHibernation clears the mark of a failed attempt, for which polls may be waiting. If that fails, they wait a limited time.
func (s *session) abandonHibernation(ctx context.Context, q *store.Queue, attempt string) {
	if r, err := s.store.FreshRecord(ctx, q); err == nil && r.Stream.Closing == attempt {
		_, _ = s.store.Change(ctx, q, func(r *schema.Record) error {
			if r.Stream.Closing != attempt {
				return errQueueInUse
			}
			r.Stream.Closing = ""
			return nil
		})
	}
}

// finishHibernation marks a queue as hibernated if it is empty and unused. r is its record with the mark of the attempt.
func (s *session) finishHibernation(ctx context.Context, q *store.Queue, r *schema.Record, config jetstream.StreamConfig, name string, unused time.Duration) error {
	ref, attempt := q.Ref, r.Stream.Closing
	if err := s.confirmIdle(ctx, ref, r.Stream.Users, unused); err != nil {
		return err
	}
	if e, err := s.coordinators.RetainedRangeOf(ctx, q.Queue, r); err != nil || e.Count > 0 {
		return errors.Join(err, errQueueInUse)
	}
	seq, err := s.lastSequence(ctx, ref)
	if err != nil {
		return err
	}
	if err := s.store.Catalog.ClaimName(ctx, name, ref.Queue); err != nil {
		return err
	}
	if err := s.store.Catalog.ListHibernated(ctx, ref.Queue); err != nil {
		return err
	}
	_, err = s.store.Change(ctx, q, func(r *schema.Record) error {
		if r.Stream.Closing != attempt {
			return errQueueInUse
		}
		r.Stream.Hibernate(ref.Queue, config, seq)
		return nil
	})
	return err
}

func (s *session) hasDelayed(ctx context.Context, id domain.QueueID) (bool, error) {
	m, err := s.store.Account.Next(ctx, schema.DelayStream, schema.DelayFilter(id), 1)
	return m != nil, err
}

// confirmIdle returns errQueueInUse unless each registered user of the queue's stream agrees to hibernation or has exited.
func (s *session) confirmIdle(ctx context.Context, ref domain.QueueRef, users []schema.User, unused time.Duration) error {
	responses, err := s.b.Host.Cluster.CheckIdle(ctx, schema.IdleCheckRequest{Queue: ref, Unused: unused})
	if err != nil {
		return err
	}
	for _, u := range users {
		rests := func(a schema.IdleCheckResponse) bool {
			return a.Ended == u.Node || a.User.Node == u.Node && (a.Rests || a.User.Process != u.Process)
		}
		if !slices.ContainsFunc(responses, rests) {
			return errQueueInUse
		}
	}
	return nil
}

// lastSequence returns that of an empty queue. All replicas must confirm that it is empty, because the leader may be corrupt or stale.
func (s *session) lastSequence(ctx context.Context, ref domain.QueueRef) (uint64, error) {
	info, err := s.store.Account.Info(ctx, schema.StreamName(ref.Queue), nil)
	if err != nil {
		return 0, err
	}
	responses, err := s.b.Host.Cluster.CheckIdle(ctx, schema.IdleCheckRequest{Queue: ref, Replicas: true})
	if err != nil {
		return 0, err
	}
	last, empty := info.State.LastSeq, 0
	for _, a := range responses {
		for _, r := range a.Replicas {
			last = max(last, r.Last)
			if r.Messages == 0 {
				empty++
			}
		}
	}
	if info.State.Msgs > 0 || empty != schema.Replicas {
		return 0, errQueueInUse
	}
	return last, nil
}
