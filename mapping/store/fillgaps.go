package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A corrupt replica silently omits the messages that it cannot read. A queue's stream loses messages only from the front, so a gap in the
// sequences reveals the corruption. The missing messages are then read from another replica.

const (
	// maxGapRead limits how many missing messages are fetched from other replicas at a time.
	maxGapRead       = 100
	gapRetryInterval = 500 * time.Millisecond
	// maxStepDowns limits the requests for a new leader, which may have the messages. A restarting server does not respond to one.
	maxStepDowns    = 4
	stepDownTimeout = 2 * time.Second
)

var errMissing = errors.New("no queried replica has all the messages")

// FillGap takes messages that were read from a sequence on, and returns those before the first gap. If the gap is at the start, it returns
// the missing messages instead, read from another replica.
func (s *Project) FillGap(ctx context.Context, queue domain.QueueRef, from uint64, got []jsclient.Message) ([]jsclient.Message, error) {
	for i, f := range got {
		if f.Seq == from+uint64(i) {
			continue
		}
		if i > 0 {
			return got[:i], nil
		}
		front, err := s.FirstSeq(ctx, queue)
		if err != nil {
			return nil, err
		}
		if from = max(from, front); from >= f.Seq {
			return s.FillGap(ctx, queue, f.Seq, got)
		}
		return s.ReadFromOthers(ctx, queue, from, min(f.Seq-1, from+maxGapRead-1))
	}
	return got, nil
}

// ReadFromOthers fetches the messages in [from, to], in order, after one replica has failed to return them.
func (s *Project) ReadFromOthers(ctx context.Context, queue domain.QueueRef, from, to uint64) ([]jsclient.Message, error) {
	all := make(map[uint64]jsclient.Message)
	err := s.readRange(ctx, queue, from, to, all)
	s.Log.LogAttrs(ctx, slog.LevelError, "replica is missing messages; reading them from another replica",
		slog.String("queue", string(queue.Queue)), slog.Uint64("from", from), slog.Uint64("to", to), slog.Int("found", len(all)), ErrAttr(err))
	if err != nil {
		return nil, errcode.Wrap(errcode.Unavailable, err)
	}
	got := slices.Collect(maps.Values(all))
	slices.SortFunc(got, func(a, b jsclient.Message) int { return cmp.Compare(a.Seq, b.Seq) })
	return got, nil
}

// AddMissing appends the wanted messages that the leader's response lacks, from other replicas. It skips expired and purged ones.
func (s *Project) AddMissing(ctx context.Context, queue domain.QueueRef, wanted []uint64, got []jsclient.Message) ([]jsclient.Message, error) {
	missing := slices.DeleteFunc(slices.Clone(wanted), func(seq uint64) bool {
		return slices.ContainsFunc(got, func(f jsclient.Message) bool { return f.Seq == seq })
	})
	if len(missing) == 0 {
		return got, nil
	}
	front, err := s.FirstSeq(ctx, queue)
	if err != nil {
		return nil, err
	}
	for _, seq := range missing {
		if seq < front {
			continue
		}
		more, err := s.ReadFromOthers(ctx, queue, seq, seq)
		if err != nil {
			return nil, err
		}
		got = append(got, more...)
	}
	return got, nil
}

// readRange retries until [from, to] is complete. The leader may be the corrupt replica, so it transfers leadership between attempts.
func (s *Project) readRange(ctx context.Context, queue domain.QueueRef, from, to uint64, into map[uint64]jsclient.Message) error {
	var gone error // describes the messages that the latest attempt did not find
	for attempt := 0; ; attempt++ {
		missing, err := s.tryReadRange(ctx, queue, from, to, into)
		if err == nil && missing == 0 {
			return nil
		}
		if err == nil {
			gone = fmt.Errorf("%w: %d of %d to %d are missing", errMissing, missing, from, to)
		}
		// Messages may have expired or been purged between two requests, so only a further attempt suggests corruption.
		if attempt > 0 {
			s.Host.Cluster.SuspectCorruption()
		}
		if err == nil && attempt > 0 && attempt <= maxStepDowns {
			step, cancel := context.WithTimeout(ctx, stepDownTimeout)
			err = s.Account.StepDown(step, schema.StreamName(queue.Queue))
			cancel()
		}
		if !tick.Sleep(ctx, gapRetryInterval) {
			return errors.Join(gone, err)
		}
	}
}

// tryReadRange reads [from, to] from the nearest replica and from the leader, and returns how many unexpired messages are missing.
func (s *Project) tryReadRange(ctx context.Context, queue domain.QueueRef, from, to uint64, into map[uint64]jsclient.Message) (missing int, err error) {
	stream := schema.StreamName(queue.Queue)
	for next := from; next <= to; { // read repeatedly, because each response has a size limit
		near, err := s.Account.Scan(ctx, stream, ">", next, int(to-next+1), domain.MaxMessageSize)
		if err != nil {
			return 0, err
		}
		if len(near) == 0 {
			break
		}
		for _, f := range near {
			if f.Seq <= to {
				into[f.Seq] = f
			}
		}
		next = near[len(near)-1].Seq + 1
	}
	var gone []uint64
	for seq := from; seq <= to; seq++ {
		if _, ok := into[seq]; ok {
			continue
		}
		f, err := s.Account.Get(ctx, stream, seq)
		if jsclient.Absent(err) {
			gone = append(gone, seq)
			continue
		}
		if err != nil {
			return 0, err
		}
		into[seq] = f
	}
	if len(gone) == 0 {
		return 0, nil
	}
	front, err := s.FirstSeq(ctx, queue) // FirstSeq can take seconds, but is rarely needed
	if err != nil {
		return 0, err
	}
	expired, _ := slices.BinarySearch(gone, front)
	return len(gone) - expired, nil
}
