package store

import (
	"context"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
)

const (
	// firstSeqTimeout limits a query of all replicas. firstSeqPause between two lets an expiry or purge reach all replicas.
	firstSeqTimeout = 3 * time.Second
	firstSeqPause   = time.Second
	// minReplicaResponses applies if the cluster has that many nodes. A single response could come from the corrupt replica.
	minReplicaResponses = 2
)

var errTooFewReplicas = errcode.Wrap(errcode.Unavailable, errors.New("too few replicas reported the queue's first sequence"))

// FirstSeq returns the sequence of a queue's oldest message. A leader that has lost its first messages would report them as expired, so all
// replicas are queried. If one still reports a lower sequence after a short pause, that is returned.
func (s *Project) FirstSeq(ctx context.Context, queue domain.QueueRef) (uint64, error) {
	info, err := s.Streams.StreamInfo(ctx, queue.Queue, nil)
	if err != nil {
		return 0, err
	}
	first := info.State.FirstSeq
	for range 2 {
		least, err := s.lowestFirstSeq(ctx, queue, first)
		if err != nil || least >= first {
			return first, err
		}
		if !tick.Sleep(ctx, firstSeqPause) {
			return 0, context.Cause(ctx)
		}
	}
	s.Host.Cluster.SuspectCorruption()
	return s.lowestFirstSeq(ctx, queue, first)
}

// lowestFirstSeq returns the minimum of first and the first sequences of the nonempty replicas. It fails if too few respond.
func (s *Project) lowestFirstSeq(ctx context.Context, queue domain.QueueRef, first uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, firstSeqTimeout)
	defer cancel()
	fronts, err := s.Host.Cluster.ReplicaFirstSeqs(ctx, queue)
	if err != nil {
		return 0, err
	}
	if len(fronts) < min(minReplicaResponses, s.Host.Cluster.NodeCount()) {
		return 0, errTooFewReplicas
	}
	for _, f := range fronts {
		if f > 0 {
			first = min(first, f)
		}
	}
	return first, nil
}
