package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"dms/deploy/engine/internal/natspriv"
)

// ErrNotStalled means that a replica has got a leader, or more messages, since it was seen stalled.
var ErrNotStalled = errors.New("the replica is no longer stalled")

// Forward lets stalled replicas go on after their snapshots. What they lack up to there counts as
// removed. So it is only for replicas of which no other member has any of that.
func (s *Supervisor) Forward(ctx context.Context, all []Stalled) error {
	m := s.Member()
	if m == nil {
		return refuse(ErrStopped, "member %s is down", s.opts.Name)
	}
	var errs []error
	for _, one := range all {
		if err := m.skipGap(one); err != nil {
			errs = append(errs, fmt.Errorf("stream %s: %w", one.Stream, err))
			continue
		}
		s.log.LogAttrs(ctx, slog.LevelError, "skipped a gap that no replica could fill; the stalled stream resumes", slog.String("account", one.Account),
			slog.String("stream", one.Stream), slog.Uint64("from", one.Last), slog.Uint64("to", one.Snapshot))
	}
	return errors.Join(errs...)
}

// skipGap does what the server does when a leader tells it of a range of removed messages. Within 5 s the server looks at the
// snapshot again, finds nothing missing, and syncs the store.
// Source: nats-server v2.15.3, server/jetstream_cluster.go, processCatchupMsg and processSnapshot.
func (m *Member) skipGap(one Stalled) error {
	s, err := natspriv.OpenStream(m.server, one.Account, one.Stream)
	if err != nil {
		return err
	}
	skipped, err := s.Skip(one.Last, one.Snapshot)
	if err == nil && !skipped {
		return ErrNotStalled
	}
	return err
}
