package coordinator

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// If a queue keeps messages only until they are consumed, its coordinator removes those that all groups have settled. Each
// round first shrinks the queue's RetainedRange, and then deletes the data outside it (freespace.go).

const (
	// removeEvery is the pause between two rounds.
	removeEvery = time.Second
	// A queue is quiet if no message became removable for quietFor. Its writer then waits up to recordWait for the queue's
	// record, so that one page holds both an acknowledgement and the retained range that follows from it.
	quietFor   = 250 * time.Millisecond
	recordWait = 20 * time.Millisecond
)

// space is a coordinator's state for removing messages. Coordinator.mu guards it, except for remover.
type space struct {
	retained      RetainedRange
	purged        uint64 // the stream has no messages up to this sequence
	listUnsaved   bool   // the journal lacks the current list of copies
	sweepDue      bool   // copies outside the retained range may be stored
	unlisted      bool   // copies above RetainedRange.Removed may be stored
	cannotCopy    bool   // the last attempt to copy unsettled messages found no room for them or their stream
	running       bool   // rounds are running
	countsExpired bool   // the replicas are being queried for the first sequence, to count expired messages
	written       bool   // the journal writer has run since the last round began
	remover       remover

	floor       uint64    // the lowest floor of the groups at the previous write
	floorRaised time.Time // when a write last found it higher

	purgesDead   bool              // acknowledged dead letters are purged too; see retainedRequest.PurgeDead
	purgedInDead map[string]uint64 // the last purged sequence in schema.DeadStream, by subject filter
}

// pending reports whether the coordinator has work to do even without requests.
func (s *space) pending() bool {
	return s.retained.Count > 0 || s.purged < s.retained.Removed || s.sweepDue
}

// remover is the state that only the rounds use, so it needs no lock.
type remover struct {
	lastSettled uint64    // the highest settled sequence in the previous round
	measured    uint64    // the end of the prefix for which meanSize was read
	meanSize    uint64    // of the stream's messages
	nextPurge   time.Time // unless space is tight
	lastPurge   time.Time
	removals    removals
	nextCopy    time.Time // after a failure
	oldest      uint64    // the first copy,
	oldestAt    time.Time // and when its original was stored
}

// StartRemoving ensures that a queue has a coordinator after a change of its record that may allow settled messages to be
// removed. A new coordinator begins with a round, and the request starts one at a running coordinator.
func (m *Manager) StartRemoving(ctx context.Context, q *store.Queue, r *schema.Record) {
	if q.Settings(r).Keep != domain.KeepUnread || r.Stream.Hibernated() || len(r.Groups) == 0 {
		return
	}
	if _, err := Call(ctx, m, q, methodRetainedRange, retainedRequest{Reread: true}); err != nil {
		m.Store.LimitedLog.Warn(ctx, "failed to start a queue coordinator; consumed messages are removed after the next poll", store.ErrAttr(err))
	}
}

// startRemoving starts the rounds unless they are running.
func (c *Coordinator) startRemoving() {
	c.mu.Lock()
	defer c.unlock()
	s := &c.space
	if s.written = true; !s.running && !c.failed && (c.Queue.Trims.Load() || s.pending() || len(c.settledInDead()) > 0) {
		s.running, s.written = true, false
		c.spawn(c.runRounds)
	}
}

func (c *Coordinator) runRounds() {
	for more := true; more; {
		var pinned bool
		var failed error
		for _, step := range []func(context.Context) error{
			func(ctx context.Context) error { return c.removeSettled(ctx, c.settledByAll(), copied{}) },
			func(ctx context.Context) (err error) { pinned, err = c.spill(ctx); return err },
			c.removeUnsubscribed, c.expireSpared, c.purgeRemoved, c.expireCopies, c.sweepCopies, c.purgeSettledInDead,
		} {
			ctx, cancel := context.WithTimeout(c.base, jsclient.FailoverTimeout)
			failed = errors.Join(failed, step(ctx))
			cancel()
		}
		if failed != nil && c.base.Err() == nil && !jsclient.NoStream(failed) { // the queue is being deleted
			c.store.LimitedLog.Warn(c.base, "cannot free the space of consumed messages; retrying", store.ErrAttr(failed))
		}
		if !tick.Sleep(c.base, removeEvery) {
			c.sweepIfDeleted()
			return
		}
		c.locked(func() {
			more = pinned || failed != nil || c.space.written || c.space.pending()
			c.space.running, c.space.written = more, false
		})
	}
}

// removeBeforeWrite lets the page with an acknowledgement also hold the retained range that results from it. That saves a quiet queue
// one write for each message. A busy queue leaves the removal to the rounds, and so does a quiet one if its record is slow to read.
func (c *Coordinator) removeBeforeWrite(ctx context.Context) {
	if !c.Queue.Trims.Load() {
		return
	}
	more, removeNow := c.settledMore(c.Queue.CachedRecord())
	if more {
		c.node.Freeing.Announce(c.store.ID)
	}
	if !more || !removeNow {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordWait)
	defer cancel()
	_ = c.removeSettled(ctx, c.settledByAll(), copied{}) // the next round retries, and logs its error
}

// settledMore compares the lowest floor of the groups with that of the previous call. more means that it has risen, and that
// every group of the cached record, which may be nil, has started. removeNow means that it has risen on a quiet queue.
func (c *Coordinator) settledMore(cached *schema.Record) (more, removeNow bool) {
	c.mu.Lock()
	defer c.unlock()
	s, now := &c.space, time.Now()
	floor := uint64(math.MaxUint64)
	for _, buf := range c.liveBuffers {
		floor = min(floor, buf.Floor())
	}
	if floor == math.MaxUint64 {
		return false, false
	}
	rose, quiet := floor > s.floor, now.Sub(s.floorRaised) >= quietFor
	if s.floor = floor; rose {
		s.floorRaised = now
	}
	return rose && (cached == nil || c.allStarted(cached)), rose && quiet
}

// settledByAll returns the messages that all groups served here have settled, or none if the queue retains them.
func (c *Coordinator) settledByAll() groupstate.SeqRanges {
	c.mu.Lock()
	defer c.unlock()
	return c.settledByAllLocked()
}

func (c *Coordinator) settledByAllLocked() (all groupstate.SeqRanges) {
	if !c.Queue.Trims.Load() {
		return nil
	}
	first := true
	for _, buf := range c.liveBuffers {
		if own := buf.Settled(2 * maxCopies); first {
			all, first = own, false
		} else {
			all = all.Intersect(own)
		}
	}
	return c.withoutSpared(all)
}

// allStarted reports whether the queue has groups, and all of them have begun here. The caller holds Coordinator.mu.
func (c *Coordinator) allStarted(r *schema.Record) bool {
	return len(r.Groups) > 0 && !slices.ContainsFunc(r.Groups, func(g schema.Group) bool {
		served := c.groups[g.ID]
		return served == nil || served.buffers[domain.Live] == nil || !served.buffers[domain.Live].Started()
	})
}

// removeSettled shrinks the retained range by the messages that were settled before the call and still are. It reads the record
// afterwards, so a group that the record lacks was created after they were settled.
func (c *Coordinator) removeSettled(ctx context.Context, settled groupstate.SeqRanges, spilled copied) error {
	if retained := c.currentRetained(); retained.advance(settled.Union(spilled.expired), spilled.seqs).equal(retained) {
		return nil
	}
	r, err := c.store.FreshRecord(ctx, c.Queue)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil || !c.allStarted(r) {
		return nil
	}
	next := c.space.retained.advance(settled.Intersect(c.settledByAllLocked()).Union(spilled.expired), spilled.seqs)
	if len(spilled.seqs) > 0 {
		next.Epoch = spilled.epoch
	}
	c.setRetained(next)
	return nil
}

// settledInDead returns what can be purged from schema.DeadStream: a sequence up to which all is settled, by subject filter.
// Acknowledged dead letters usually stay, because a group's counters include them. The caller holds Coordinator.mu.
func (c *Coordinator) settledInDead() (floors map[string]uint64) {
	add := func(buf *readBuffer, filterOf func(domain.GroupRef) string, group domain.GroupRef) {
		if buf == nil || buf.Floor() <= c.space.purgedInDead[filterOf(group)] {
			return
		}
		if floors == nil {
			floors = make(map[string]uint64)
		}
		floors[filterOf(group)] = buf.Floor()
	}
	for _, g := range c.groups {
		add(g.buffers[domain.Redriven], schema.RedrivenFilter, g.ref)
		if c.space.purgesDead && c.Queue.Trims.Load() {
			add(g.buffers[domain.Dead], schema.DeadFilter, g.ref)
		}
	}
	return floors
}

// purgeSettledInDead frees the space of settled redriven messages and dead letters, which nothing can list or replay.
func (c *Coordinator) purgeSettledInDead(ctx context.Context) error {
	var floors map[string]uint64
	c.locked(func() { floors = c.settledInDead() })
	if len(floors) == 0 {
		return nil
	}
	if _, err := c.journaledRetained(ctx, false); err != nil { // the same write has the floors
		return err
	}
	for filter, floor := range floors {
		if err := c.store.Account.Purge(ctx, schema.DeadStream, filter, floor+1); err != nil {
			return err
		}
		c.locked(func() {
			if c.space.purgedInDead == nil {
				c.space.purgedInDead = make(map[string]uint64)
			}
			c.space.purgedInDead[filter] = floor
		})
	}
	return nil
}

// A target that was added without a position has not consumed the messages that the queue held at that time. They are spared: they are
// freed only once another group has settled them, or when they expire.

// spared returns the sequence up to which no group here reads the queue. The caller holds Coordinator.mu.
func (c *Coordinator) spared() uint64 {
	last := uint64(math.MaxUint64)
	for _, buf := range c.liveBuffers {
		last = min(last, buf.Spared())
	}
	if last == math.MaxUint64 {
		return 0
	}
	return last
}

// withoutSpared removes them from the messages that all groups have settled. The caller holds Coordinator.mu.
func (c *Coordinator) withoutSpared(settled groupstate.SeqRanges) groupstate.SeqRanges {
	if last := c.spared(); last > 0 {
		return settled.Within(last+1, math.MaxUint64)
	}
	return settled
}

// expireSpared removes spared messages that have expired. No group would notice, and they would pin all later ones.
func (c *Coordinator) expireSpared(ctx context.Context) error {
	var spared, removed uint64
	c.locked(func() { spared, removed = c.spared(), c.space.retained.Removed })
	if spared <= removed || !c.Queue.Trims.Load() {
		return nil
	}
	info, err := c.store.Streams.StreamInfo(ctx, c.Queue.Ref.Queue, nil)
	if err != nil || info.State.FirstSeq <= removed+1 {
		return err
	}
	first, err := c.store.FirstSeq(ctx, c.Queue.Ref) // the leader alone may be corrupt
	if err != nil || first <= removed+1 {
		return err
	}
	c.removeIfServing(min(first-1, spared), groupstate.Expired)
	return nil
}
