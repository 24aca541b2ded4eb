package browse

import (
	"context"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// The dead letters in a dead-letter queue are the failed messages in the backlog of its schema.Record.HolderGroup, or among all its
// messages while it has no group.

// holding is the part of a view that only the view of a dead-letter queue has.
type holding struct {
	group    domain.GroupRef // without a Group if the queue has none
	progress coordinator.Progress
	from     uint64 // progress covers no earlier sequence
}

// InHolder describes a message of a dead-letter queue as a dead letter, even if it has no facts.
func InHolder(f jsclient.Message) domain.Peeked {
	m, _ := inQueue(f)
	if m.Dead == nil {
		m.Dead = &domain.DeadLetter{Died: f.Stored, StoredIn: schema.QueueInSubject(f.Subject)}
	}
	return m
}

func (s *Reader) holderView(ctx context.Context, h domain.Holder) (*view, error) {
	q, r, err := s.Store.QueueAndRecord(ctx, h.Queue)
	if err != nil {
		return nil, err
	}
	v, err := s.view(ctx, q, domain.InQueue, "")
	if err != nil {
		return nil, err
	}
	v.describe = func(f jsclient.Message) (domain.Peeked, bool) {
		m := InHolder(f)
		return m, h.Selects(*m.Dead)
	}
	v.held = &holding{group: domain.GroupRef{QueueRef: q.Ref, Group: r.HolderGroup()}}
	if v.held.group.Group != "" && v.low <= v.high {
		v.held.progress, err = s.Coordinators.ProgressOf(ctx, q, v.held.group, domain.Live)
		v.low = max(v.low, v.held.progress.Floor+1)
	}
	return v, err
}

// holderViews leaves out the queues that have just been deleted.
func (s *Reader) holderViews(ctx context.Context, holders []domain.Holder) (views []*view, _ error) {
	for i, h := range holders {
		switch v, err := s.holderView(ctx, h); {
		case err == nil:
			v.part, views = uint64(i+1)<<partShift, append(views, v)
		case !store.Has(store.ToError(err), errcode.QueueNotFound):
			return nil, err
		}
	}
	return views, nil
}

// leftHolder reports whether a message has left the backlog of the view's dead-letter queue.
func (v *view) leftHolder(ctx context.Context, seq uint64) (_ bool, err error) {
	h := v.held
	if from := seq - min(seq, coordinator.MaxViews/2); seq < h.from || !h.progress.Covers(seq) && from > h.from+coordinator.MaxViews/4 {
		h.from = from // the result covers as many sequences in both directions
		h.progress, err = v.s.Coordinators.ProgressFrom(ctx, v.q, h.group, domain.Live, from)
	}
	return h.progress.Settled(seq), err
}

// HeldRange returns the sequences between which a dead-letter queue has its dead letters.
func (s *Reader) HeldRange(ctx context.Context, h domain.Holder) (low, high uint64, err error) {
	v, err := s.holderView(ctx, h)
	if err != nil {
		return 0, 0, err
	}
	return v.low, v.high, nil
}

// ScanQueue returns a batch of a queue's messages from a sequence on, including settled ones.
func (s *Reader) ScanQueue(ctx context.Context, q *store.Queue, from uint64, limit int) ([]jsclient.Message, error) {
	v, err := s.view(ctx, q, domain.InQueue, "")
	if err != nil {
		return nil, err
	}
	return (&walk{view: v}).read(ctx, max(from, v.low), limit)
}

// Limits of CountFailed.
const (
	maxCounted      = 4 * BatchMessages
	maxCountedBytes = 4 * BatchBytes
)

// CountFailed counts the oldest messages in the backlog of a dead-letter queue: those that have failed elsewhere, and the others.
func (s *Reader) CountFailed(ctx context.Context, queue domain.QueueID) (failed, others int64, _ error) {
	v, err := s.holderView(ctx, domain.Holder{Queue: queue, OnlyFailed: true})
	if err != nil {
		return 0, 0, err
	}
	scanned, size := 0, 0
	for f, err := range v.all(ctx) {
		if err != nil {
			return 0, 0, err
		}
		m, isLetter := v.describe(f)
		switch settled, err := v.settled(ctx, m); {
		case err != nil:
			return 0, 0, err
		case settled:
		case isLetter:
			failed++
		default:
			others++
		}
		scanned++
		size += len(f.Payload)
		if scanned == maxCounted || size > maxCountedBytes {
			break
		}
	}
	return failed, others, nil
}
