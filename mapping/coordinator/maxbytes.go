package coordinator

import (
	"context"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"

	"github.com/nats-io/nats.go/jetstream"
)

// Package quota enforces a queue's max_bytes, but only the coordinator knows which of the stored messages are consumed.
// Dead letters, redrives and due messages are not checked, because their messages are already accepted.

// AdmitBytes fails with quota.ErrQueueFull unless the queue has room for size more bytes. The caller calls settle after its write.
func (m *Manager) AdmitBytes(ctx context.Context, q *store.Queue, size int64) (settle func(), _ error) {
	return m.admit(ctx, q, quota.QueueWrite{Bytes: size})
}

// AdmitCopies checks that a queue has room for a target's batch of size bytes. Unlike a send, the batch may be larger than the
// queue's limit. The caller calls settle after its write.
func (m *Manager) AdmitCopies(ctx context.Context, q *store.Queue, size int64) (settle func(), _ error) {
	return m.admit(ctx, q, quota.QueueWrite{Bytes: size, Indivisible: true})
}

func (m *Manager) admit(ctx context.Context, q *store.Queue, w quota.QueueWrite) (settle func(), err error) {
	w.Limit, err = m.Store.MaxBytes(ctx, q)
	if err != nil || w.Limit == 0 {
		return func() {}, err
	}
	w.Nodes = m.Store.Host.Cluster.NodeCount()
	settle, err = m.lookupOf(q.Ref.Queue).usage.Admit(ctx, queueStorage{m.Store.Account, m, q}, w)
	return settle, store.ToError(err)
}

// queueStorage implements quota.QueueStorage.
type queueStorage struct {
	quota.Streams
	manager *Manager
	queue   *store.Queue
}

func (s queueStorage) ID() domain.QueueID { return s.queue.Ref.Queue }

func (s queueStorage) State(ctx context.Context) (jetstream.StreamState, error) {
	info, err := s.manager.Store.Streams.PresentInfo(ctx, s.ID())
	return info.State, err
}

func (s queueStorage) Consumed(ctx context.Context) (groupstate.SeqRanges, error) {
	var retained retainedResponse
	var err error
	if s.queue.Trims.Load() {
		retained, err = Call(ctx, s.manager, s.queue, methodRetainedRange, retainedRequest{WantSettled: true})
	} else { // it may have deleted consumed messages before its settings were changed
		retained.RetainedRange, err = s.manager.retainedRangeOf(ctx, s.queue)
	}
	retained.Settled.Add(1, retained.Removed) // those that were copied count in schema.SpillStream
	return retained.Settled, err
}

func (s queueStorage) MayUse(stream string) bool {
	switch stream {
	case schema.DelayStream:
		return s.manager.Store.Delays.Load()
	case schema.SpillStream:
		record := s.queue.CachedRecord()
		return record == nil || mayHaveRetained(s.queue.Queue, record)
	}
	return true // an operator can dead-letter a message of any queue
}

func (s queueStorage) FreeDeadLetters(ctx context.Context) error {
	if !s.queue.Trims.Load() {
		return nil
	}
	_, err := Call(ctx, s.manager, s.queue, methodRetainedRange, retainedRequest{PurgeDead: true})
	return err
}

func (s queueStorage) Spawn(f func(context.Context)) {
	project := s.manager.Store
	project.Spawn(func() { f(project.Base) })
}
