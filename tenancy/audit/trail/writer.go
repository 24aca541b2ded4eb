package trail

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/tick"

	"golang.org/x/sync/errgroup"
)

func (t *Trail) write() {
	defer close(t.done)
	for range tick.Every(t.base, tickEvery) {
		t.flush(t.base, false)
		t.closeTrails(func(l *projectTrail) bool { return l.users == 0 && time.Since(l.lastUse) > idleAfter })
	}
}

// flush writes the due counts, or all of them, and the pending records. It returns how many records are still pending.
func (t *Trail) flush(ctx context.Context, all bool) int {
	for _, d := range t.tally.Take(t.o.Now(), all) {
		t.writeLater(d.Project, &pendingRecord{record: d.Record})
	}
	t.mu.Lock()
	work := t.pending
	t.pending = make(map[tenancy.ProjectID][]*pendingRecord)
	t.mu.Unlock()

	var flushes errgroup.Group
	flushes.SetLimit(maxFlushes)
	for project, entries := range work {
		flushes.Go(func() error { t.flushProject(ctx, project, entries); return nil })
	}
	_ = flushes.Wait() // flushProject keeps what has failed
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.waiting
}

func (t *Trail) flushProject(ctx context.Context, project tenancy.ProjectID, entries []*pendingRecord) {
	ctx, cancel := context.WithTimeout(ctx, flushWithin)
	defer cancel()
	left := entries
	err := t.with(ctx, project, func(ctx context.Context, l *projectTrail) error {
		for len(left) > 0 {
			left[0].handoversLeft = 0
			if err := l.append(ctx, left[0]); err != nil {
				return err
			}
			left = left[1:]
		}
		return nil
	})
	t.mu.Lock()
	t.waiting -= len(entries)
	if t.held[project] -= len(entries); t.held[project] == 0 {
		delete(t.held, project)
	}
	t.mu.Unlock()
	switch {
	case err == nil:
	case errors.Is(err, tenancy.ErrNoProject): // and with it goes its trail
	default:
		t.log.LogAttrs(ctx, slog.LevelWarn, "failed to write audit records; retrying",
			slog.String("project", string(project)), slog.Int("records", len(left)), slog.Any("error", err))
		t.writeLater(project, left...)
	}
}

// closeTrails closes the connections of the projects that which selects under t.mu.
func (t *Trail) closeTrails(which func(*projectTrail) bool) {
	t.mu.Lock()
	var idle []*projectTrail
	for id, l := range t.projects {
		if which(l) {
			delete(t.projects, id)
			idle = append(idle, l)
		}
	}
	t.mu.Unlock()
	for _, l := range idle {
		l.close()
	}
}
