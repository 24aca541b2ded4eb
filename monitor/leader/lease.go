package leader

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"dms/tenancy/storage/kv"
)

const leaseKey = "lease"

// A holder that cannot renew the lease gives it up after fenceAfter intervals. Another node takes it once it is unchanged for takeAfter
// intervals. Each node uses its own clock, so clocks may differ.
const (
	fenceAfter = 3
	takeAfter  = 5
)

type lease struct {
	records Records
	me      string
	every   time.Duration
	log     *slog.Logger

	held    bool
	rev     uint64
	renewed time.Time // when the latest successful renewal began
	seen    uint64    // revision of another node's lease
	since   time.Time // when this node first saw that revision
}

// step renews the lease or tries to take it, and reports whether this node has it.
func (l *lease) step(ctx context.Context) bool {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, l.every)
	defer cancel()
	if l.held {
		rev, err := l.put(ctx, l.rev)
		switch {
		case err == nil:
			l.rev, l.renewed = rev, begin
		case errors.Is(err, kv.ErrConflict):
			// This node may have written it without getting the response.
			r, err := l.records.Get(ctx, leaseKey)
			if l.held = err == nil && string(r.Value) == l.me; l.held {
				l.rev, l.renewed = r.Revision, begin
			}
		case time.Since(l.renewed) > fenceAfter*l.every:
			l.held = false
		}
		if !l.held {
			l.seen, l.since = 0, time.Now()
			l.log.LogAttrs(ctx, slog.LevelWarn, "this node is no longer the monitoring leader", slog.Any("err", err))
		}
		return l.held
	}
	r, err := l.records.Get(ctx, leaseKey)
	if err != nil {
		return false
	}
	if r.Revision != l.seen || l.since.IsZero() {
		l.seen, l.since = r.Revision, time.Now()
	}
	if len(r.Value) > 0 && time.Since(l.since) < takeAfter*l.every {
		return false
	}
	rev, err := l.put(ctx, r.Revision)
	if err != nil {
		return false
	}
	l.held, l.rev, l.renewed = true, rev, begin
	l.log.LogAttrs(ctx, slog.LevelInfo, "this node is now the monitoring leader")
	return true
}

func (l *lease) put(ctx context.Context, at uint64) (uint64, error) {
	return l.records.Put(ctx, leaseKey, []byte(l.me), at)
}

// release lets another node take over at once.
func (l *lease) release(ctx context.Context) {
	if !l.held {
		return
	}
	l.held = false
	// If this fails, the others wait until the lease has expired.
	_, _ = l.records.Put(ctx, leaseKey, nil, l.rev)
}
