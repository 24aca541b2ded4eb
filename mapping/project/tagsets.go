package project

import (
	"context"
	"sync/atomic"
	"time"

	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// tagSets caches the distinct tag sets of a queue's messages. Their number is limited, because each is a stream
// subject, and JetStream needs memory for every subject.
type tagSets struct {
	lock      streams.Turn // guards the fields below
	known     map[string]struct{}
	refreshed time.Time // when the tag sets were last read from the stream
	spare     int       // new tag sets that this node may add before it rereads them

	delayed     delayedTagSets // cached record of the delayed messages' tag sets
	delayedRead time.Time

	size   atomic.Int64 // len(known), readable without the lock
	counts tagCounts    // has its own lock
}

const (
	// Reading a stream's tag sets returns all of them, which is expensive. For tagSetsTTL after a read, a node may
	// therefore use 1/tagSetShares of the remaining limit without reading again.
	tagSetShares = 16
	tagSetsTTL   = time.Second
)

// drop evicts the cached tag sets, unless they are small or a send is using them.
func (l *tagSets) drop() {
	if l.size.Load() > smallRecord/tagSetCost && l.lock.TryTake() {
		defer l.lock.End()
		l.known, l.spare = nil, 0
		l.size.Store(0)
	}
}

// CheckLabels rejects a single message's tag set if it would exceed the queue's limit of distinct tag sets.
func (s *Project) CheckLabels(ctx context.Context, q *Queue, labels []string) error {
	return s.CheckBatch(q).Labels(ctx, labels)
}

// admitTagSet rejects a new tag set, given as its subject, if the queue's stored and pending tag sets have reached
// the limit.
func (s *Project) admitTagSet(ctx context.Context, q *Queue, subject string, pending []string) error {
	end := time.Now().Add(streams.HoldFor) // includes the wait for the lock, whose earlier holders have earlier deadlines
	if err := q.tagSets.lock.Take(ctx); err != nil {
		return err
	}
	defer q.tagSets.lock.End()
	defer func() { q.tagSets.size.Store(int64(len(q.tagSets.known))) }()
	if _, ok := q.tagSets.known[subject]; ok {
		return nil
	}
	if q.tagSets.spare > 0 && time.Since(q.tagSets.refreshed) < tagSetsTTL {
		q.tagSets.spare--
		q.tagSets.known[subject] = struct{}{}
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	request := streams.JSON(map[string]string{"subjects_filter": layout.QueueSubjects(q.Ref.Queue)})
	info, err := s.StreamInfo(ctx, q.Ref.Queue, request)
	if err != nil {
		return ToError(err)
	}
	known := make(map[string]struct{}, len(info.State.Subjects)+1)
	for have := range info.State.Subjects {
		known[have] = struct{}{}
	}
	for _, have := range pending {
		known[have] = struct{}{}
	}
	if err := s.addDelayedSubjects(ctx, q, known); err != nil {
		return err
	}
	_, ok := known[subject]
	if !ok && len(known) >= layout.MaxLabelSets {
		return errTooManyTagSets()
	}
	known[subject] = struct{}{}
	q.tagSets.known, q.tagSets.refreshed, q.tagSets.spare = known, time.Now(), (layout.MaxLabelSets-len(known))/tagSetShares
	return nil
}
