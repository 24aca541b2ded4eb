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
func (c *Coordinator) purgeRemoved(ctx context.Context) error {
	var due bool
	c.locked(func() { due = c.space.purged < c.space.retained.Removed })
	if !due {
		return nil
	}
	quota, tight, err := c.store.Quota.Pressure(ctx)
	if err != nil || !tight && time.Now().Before(c.space.remover.nextPurge) {
		return err
	}
	retained, err := c.journaledRetained(ctx, false)
	if err != nil {
		return err
	}
	info, err := c.store.Streams.StreamInfo(ctx, c.Queue.Ref.Queue, nil)
	if err != nil {
		return err
	}
	interval := info.Config.Duplicates / purgesPerWindow
	old, err := c.lastStoredBefore(ctx, info, time.Now().Add(-info.Config.Duplicates-min(interval, ClocksApart)))
	if err != nil {
		return err
	}
	state := &c.space.remover
	last, searchable := retained.Removed, state.removals.olderThan(info.Config.Duplicates, retained.Removed, time.Now())
	if !tight {
		last = min(last, old, searchable)
	}
	if last >= max(info.State.FirstSeq, 1) {
		if !tight && !worthPurging(info, last, quota, time.Since(state.lastPurge)) {
			state.nextPurge = time.Now().Add(interval)
			return nil
		}
		if err := c.store.Account.PurgeFront(ctx, info.Config.Name, last+1); err != nil {
			return err
		}
		state.lastPurge = time.Now()
		c.node.Freeing.Announce(c.store.ID)
		c.store.Host.CountPurgedEarly(last - min(last, old))
	}
	state.nextPurge = time.Now().Add(interval)
	c.mu.Lock()
	defer c.unlock()
	c.space.purged = max(c.space.purged, last)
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
func (c *Coordinator) lastStoredBefore(ctx context.Context, info jetstream.StreamInfo, at time.Time) (uint64, error) {
	switch state := info.State; {
	case state.Msgs == 0 || state.LastTime.Before(at):
		return state.LastSeq, nil
	case !state.FirstTime.Before(at):
		return state.FirstSeq - 1, nil
	}
	m, err := c.store.Account.Find(ctx, info.Config.Name, map[string]any{"start_time": at.UTC().Format(time.RFC3339Nano), "next_by_subj": ">"})
	if jsclient.Absent(err) { // purged meanwhile
		return info.State.FirstSeq - 1, nil
	}
	return max(m.Seq, 1) - 1, err
}

// sweepCopies deletes the stored copies that are outside the retained range.
func (c *Coordinator) sweepCopies(ctx context.Context) error {
	var due bool
	c.locked(func() { due = c.space.sweepDue })
	if !due {
		return nil
	}
	retained, err := c.journaledRetained(ctx, false)
	if err != nil {
		return err
	}
	stored, err := c.store.ListCopies(ctx, c.Queue.Ref.Queue)
	if err != nil {
		return err
	}
	var garbage []string
	unlisted := false
	for seq, subject := range stored.Subjects {
		if retained.excludes(seq) {
			garbage = append(garbage, subject)
		}
		unlisted = unlisted || seq > retained.Removed
	}
	// One purge covers them all, unless a successor has stored copies that a lagging or corrupt leader does not list.
	if len(garbage) > sweepAtOnce && retained.Count == 0 && !unlisted {
		if _, err := c.journaledRetained(ctx, true); err != nil {
			return err
		}
		garbage = []string{schema.CopiesFilter(c.Queue.Ref.Queue)}
	}
	began := time.Now()
	for some := range slices.Chunk(garbage, sweepAtOnce) {
		var purges panics.Group
		for _, subject := range some {
			purges.Go(func() error { return c.store.Account.Purge(ctx, schema.SpillStream, subject, stored.End+1) })
		}
		if err := purges.Wait(); err != nil || time.Since(began) > copyTime {
			return err
		}
	}
	c.mu.Lock()
	defer c.unlock()
	c.space.unlisted, c.space.sweepDue = unlisted, !retained.equal(c.space.retained)
	return nil
}

// sweepIfDeleted deletes the copies that an ended coordinator may have stored while its queue was being deleted.
func (c *Coordinator) sweepIfDeleted() {
	var due bool
	c.locked(func() { due = c.space.unlisted && store.Has(c.endedBy, errcode.QueueNotFound) })
	if !due {
		return
	}
	if err := c.store.Account.Purge(c.store.Base, schema.SpillStream, schema.CopiesFilter(c.Queue.Ref.Queue), 0); err != nil {
		c.store.LimitedLog.Warn(c.store.Base, "cannot delete the copied messages of a deleted queue", store.ErrAttr(err))
	}
}
