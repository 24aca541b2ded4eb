package project

import (
	"context"
	"errors"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
)

const (
	// firstSeqWithin is how long nodes may take to tell their first sequences. firstSeqPause is the time between
	// two questions: what expires or is purged is gone from all replicas by then.
	firstSeqWithin = 3 * time.Second
	firstSeqPause  = time.Second
	// minReplicasAsked is how many replicas must have answered, if there are as many nodes: one alone may be the
	// damaged one.
	minReplicasAsked = 2
)

var errTooFewReplicas = dms.Wrap(dms.Unavailable, errors.New("too few replicas reported the queue's first sequence"))

// FirstSeq is the sequence of the first message of a queue. A leader that has lost its first messages would say that
// they have expired. So all replicas are asked, and the lowest sequence counts, if it is still there a moment later.
func (s *Project) FirstSeq(ctx context.Context, queue dms.QueueRef) (uint64, error) {
	info, err := s.StreamInfo(ctx, queue.Queue, nil)
	if err != nil {
		return 0, err
	}
	first := info.State.FirstSeq
	for range 2 {
		least, err := s.lowestFirstSeq(ctx, queue, first)
		if err != nil || least >= first {
			return first, err
		}
		select {
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-time.After(firstSeqPause):
		}
	}
	s.Host.Damaged()
	return s.lowestFirstSeq(ctx, queue, first)
}

// lowestFirstSeq is the lowest of a sequence and the first ones of all replicas. Enough of them must answer. One that
// has no messages does not count.
func (s *Project) lowestFirstSeq(ctx context.Context, queue dms.QueueRef, first uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, firstSeqWithin)
	defer cancel()
	if s.Host.Fronts == nil { // there is no other node
		f, err := s.localFirstSeq(ctx, queue)
		if err != nil || f == 0 {
			return first, err
		}
		return min(first, f), nil
	}
	fronts, err := s.Host.Fronts(ctx, queue)
	if err != nil {
		return 0, err
	}
	if len(fronts) < min(minReplicasAsked, s.Host.NodeCount()) {
		return 0, errTooFewReplicas
	}
	for _, f := range fronts {
		if f > 0 {
			first = min(first, f)
		}
	}
	return first, nil
}

// localFirstSeq is the first sequence of the replica that answers, which is that of this node if it has one; 0 is
// that it has no messages.
func (s *Project) localFirstSeq(ctx context.Context, queue dms.QueueRef) (uint64, error) {
	found, err := s.Scan(ctx, layout.StreamName(queue.Queue), ">", 1, 1, dms.MaxMessageSize)
	if err != nil || len(found) == 0 {
		return 0, err
	}
	return found[0].Seq, nil
}
