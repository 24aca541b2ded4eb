package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// A damaged replica leaves out messages that it cannot read, and does not say so. But the stream of a queue has no
// gaps, except where its first messages have expired. So a gap shows the damage, and the messages are read from
// another replica.

const (
	// gatherAtOnce bounds the messages that are looked for at one time.
	gatherAtOnce = 100
	gatherPause  = 500 * time.Millisecond
	// stepDowns is how often another replica is made the leader, so that it can be asked, and stepDownFor how long
	// that may take. A member that restarts does not answer.
	stepDowns   = 4
	stepDownFor = 2 * time.Second
)

var errMissing = errors.New("no queried replica has all the messages")

// FillGap takes what was read of a queue from a sequence on, and returns the messages before the first gap. If the gap
// is right at the beginning, it returns the messages of the gap, from another replica.
func (s *Project) FillGap(ctx context.Context, queue dms.QueueRef, from uint64, got []streams.Message) ([]streams.Message, error) {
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
		return s.ReadFromOthers(ctx, queue, from, min(f.Seq-1, from+gatherAtOnce-1))
	}
	return got, nil
}

// ReadFromOthers reads messages that one replica lacks from another one.
func (s *Project) ReadFromOthers(ctx context.Context, queue dms.QueueRef, from, to uint64) ([]streams.Message, error) {
	all := make(map[uint64]streams.Message)
	err := s.gatherAll(ctx, queue, from, to, all)
	s.Log.LogAttrs(ctx, slog.LevelError, "replica is missing messages; reading them from another replica",
		slog.String("queue", string(queue.Queue)), slog.Uint64("from", from), slog.Uint64("to", to), slog.Int("found", len(all)), ErrAttr(err))
	if err != nil {
		return nil, dms.Wrap(dms.Unavailable, err)
	}
	got := slices.Collect(maps.Values(all))
	slices.SortFunc(got, func(a, b streams.Message) int { return cmp.Compare(a.Seq, b.Seq) })
	return got, nil
}

// AddMissing takes what was read of the wanted messages, and adds those that the leader lacks, unless they have
// expired or were purged.
func (s *Project) AddMissing(ctx context.Context, queue dms.QueueRef, wanted []uint64, got []streams.Message) ([]streams.Message, error) {
	missing := slices.DeleteFunc(slices.Clone(wanted), func(seq uint64) bool {
		return slices.ContainsFunc(got, func(f streams.Message) bool { return f.Seq == seq })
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

// gatherAll reads all messages between two sequences, and tries again until none is missing. A leader that lacks some
// may be the damaged one, so another replica is made the leader.
func (s *Project) gatherAll(ctx context.Context, queue dms.QueueRef, from, to uint64, into map[uint64]streams.Message) error {
	var gone error // what was missing at last
	for attempt := 0; ; attempt++ {
		missing, err := s.gather(ctx, queue, from, to, into)
		if err == nil && missing == 0 {
			return nil
		}
		if err == nil {
			gone = fmt.Errorf("%w: %d of %d to %d are missing", errMissing, missing, from, to)
		}
		// What expired or was purged between two questions is not missing: look again.
		if attempt > 0 {
			s.Host.Damaged()
		}
		if err == nil && attempt > 0 && attempt <= stepDowns {
			step, cancel := context.WithTimeout(ctx, stepDownFor)
			err = s.StepDown(step, layout.StreamName(queue.Queue))
			cancel()
		}
		select {
		case <-ctx.Done():
			return errors.Join(gone, err)
		case <-time.After(gatherPause):
		}
	}
}

// gather adds the messages that two replicas have between two sequences, and returns how many are still missing.
// Those that have expired are not missing.
func (s *Project) gather(ctx context.Context, queue dms.QueueRef, from, to uint64, into map[uint64]streams.Message) (missing int, err error) {
	stream := layout.StreamName(queue.Queue)
	for next := from; next <= to; { // an answer is limited in bytes
		near, err := s.Scan(ctx, stream, ">", next, int(to-next+1), dms.MaxMessageSize)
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
		f, err := s.Get(ctx, stream, seq)
		if streams.Absent(err) {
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
	front, err := s.FirstSeq(ctx, queue) // it may take seconds, and is nearly never asked for
	if err != nil {
		return 0, err
	}
	expired, _ := slices.BinarySearch(gone, front)
	return len(gone) - expired, nil
}
