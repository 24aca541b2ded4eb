package coordinator

import (
	"context"
	"slices"
	"time"

	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Deletion of the data outside a queue's journaled RetainedRange.

const (
	// purgesPerWindow is how often a stream can be purged during one deduplication window.
	purgesPerWindow = 12
	// A purge is a replicated write. Unless it frees 1/purgeShare of the quota or purgeBytes, there is only one in a window.
	purgeShare = 1024
	purgeBytes = 1 << 20
	// sweepAtOnce is how many copies are deleted concurrently.
	sweepAtOnce = 16
)

// purgeRemoved purges removed messages from the queue's stream. Unless space is tight, they stay for a deduplication window after their
// removal: a restarted replica rebuilds its deduplication IDs from them, and users search them by ID.
func (h *Coordinator) purgeRemoved(ctx context.Context) error {
	var due bool
	h.locked(func() { due = h.space.purged < h.space.retained.Removed })
	if !due {
		return nil
	}
	quota, tight, err := h.s.Store.Quota.Pressure(ctx)
	if err != nil || !tight && time.Now().Before(h.space.remover.nextPurge) {
		return err
	}
	e, err := h.journaledRetained(ctx, false)
	if err != nil {
		return err
	}
	info, err := h.s.Store.StreamInfo(ctx, h.Q.Ref.Queue, nil)
	if err != nil {
		return err
	}
	interval := info.Config.Duplicates / purgesPerWindow
	old, err := h.lastStoredBefore(ctx, info, time.Now().Add(-info.Config.Duplicates-min(interval, ClocksApart)))
	if err != nil {
		return err
	}
	state := &h.space.remover
	last, searchable := e.Removed, state.removals.olderThan(info.Config.Duplicates, e.Removed, time.Now())
	if !tight {
		last = min(last, old, searchable)
	}
	if last >= max(info.State.FirstSeq, 1) {
		if !tight && !worthPurging(info, last, quota, time.Since(state.lastPurge)) {
			state.nextPurge = time.Now().Add(interval)
			return nil
		}
		if err := h.s.Store.Account.PurgeFront(ctx, info.Config.Name, last+1); err != nil {
			return err
		}
		state.lastPurge = time.Now()
		h.s.n.Freeing.Announce(h.s.Store.ID)
		h.s.Store.Host.CountPurgedEarly(last - min(last, old))
	}
	state.nextPurge = time.Now().Add(interval)
	h.mu.Lock()
	defer h.unlock()
	h.space.purged = max(h.space.purged, last)
	return nil
}

// worthPurging reports whether a stream should be purged up to last, which it holds, although space is not tight.
func worthPurging(info jetstream.StreamInfo, last uint64, quota int64, sinceLastPurge time.Duration) bool {
	freed := (last + 1 - info.State.FirstSeq) * (info.State.Bytes / max(info.State.Msgs, 1))
	return sinceLastPurge >= info.Config.Duplicates || freed >= uint64(min(quota/purgeShare, purgeBytes))
}

// removals records how RetainedRange.Removed has grown during the last deduplication window.
type removals struct {
	recent []removal
	old    uint64
}

type removal struct {
	through uint64
	seen    time.Time
}

// olderThan records the current value of RetainedRange.Removed, and returns the highest one that was recorded at least age ago.
func (r *removals) olderThan(age time.Duration, removed uint64, now time.Time) uint64 {
	if n := len(r.recent); n == 0 || r.recent[n-1].through < removed {
		r.recent = append(r.recent, removal{removed, now})
	}
	for len(r.recent) > 0 && now.Sub(r.recent[0].seen) >= age {
		r.old, r.recent = r.recent[0].through, r.recent[1:]
	}
	return r.old
}

// lastStoredBefore returns the sequence up to which a stream has only messages that were stored before the time.
func (h *Coordinator) lastStoredBefore(ctx context.Context, info jetstream.StreamInfo, at time.Time) (uint64, error) {
	switch state := info.State; {
	case state.Msgs == 0 || state.LastTime.Before(at):
		return state.LastSeq, nil
	case !state.FirstTime.Before(at):
		return state.FirstSeq - 1, nil
	}
	m, err := h.s.Store.Account.Find(ctx, info.Config.Name, map[string]any{"start_time": at.UTC().Format(time.RFC3339Nano), "next_by_subj": ">"})
	if jsclient.Absent(err) { // purged meanwhile
		return info.State.FirstSeq - 1, nil
	}
	return max(m.Seq, 1) - 1, err
}

// sweepCopies deletes the stored copies that are outside the retained range.
func (h *Coordinator) sweepCopies(ctx context.Context) error {
	var due bool
	h.locked(func() { due = h.space.sweepDue })
	if !due {
		return nil
	}
	e, err := h.journaledRetained(ctx, false)
	if err != nil {
		return err
	}
	stored, err := h.s.Store.ListCopies(ctx, h.Q.Ref.Queue)
	if err != nil {
		return err
	}
	var garbage []string
	unlisted := false
	for seq, subject := range stored.Subjects {
		if e.excludes(seq) {
			garbage = append(garbage, subject)
		}
		unlisted = unlisted || seq > e.Removed
	}
	// One purge covers them all, unless a successor has stored copies that a lagging or corrupt leader does not list.
	if len(garbage) > sweepAtOnce && e.Count == 0 && !unlisted {
		if _, err := h.journaledRetained(ctx, true); err != nil {
			return err
		}
		garbage = []string{schema.CopiesFilter(h.Q.Ref.Queue)}
	}
	began := time.Now()
	for some := range slices.Chunk(garbage, sweepAtOnce) {
		var purges panics.Group
		for _, subject := range some {
			purges.Go(func() error { return h.s.Store.Account.Purge(ctx, schema.SpillStream, subject, stored.End+1) })
		}
		if err := purges.Wait(); err != nil || time.Since(began) > copyTime {
			return err
		}
	}
	h.mu.Lock()
	defer h.unlock()
	h.space.unlisted, h.space.sweepDue = unlisted, !e.equal(h.space.retained)
	return nil
}

// sweepIfDeleted deletes the copies that an ended coordinator may have stored while its queue was being deleted.
func (h *Coordinator) sweepIfDeleted() {
	var due bool
	h.locked(func() { due = h.space.unlisted && store.Has(h.endedBy, errcode.QueueNotFound) })
	if !due {
		return
	}
	if err := h.s.Store.Account.Purge(h.s.Store.Base, schema.SpillStream, schema.CopiesFilter(h.Q.Ref.Queue), 0); err != nil {
		h.s.Store.LimitedLog.Warn(h.s.Store.Base, "cannot delete the copied messages of a deleted queue", store.ErrAttr(err))
	}
}
