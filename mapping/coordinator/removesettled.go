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
	// record; see removeBeforeWrite.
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
	countsExpired bool   // see Coordinator.countExpired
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
func (s *Manager) StartRemoving(ctx context.Context, q *store.Queue, r *schema.Record) {
	if q.Settings(r).Keep != domain.KeepUnread || r.Stream.Hibernated() || len(r.Groups) == 0 {
		return
	}
	if _, err := Call(ctx, s, q, methodRetainedRange, retainedRequest{Reread: true}); err != nil {
		s.Store.LimitedLog.Warn(ctx, "failed to start a queue coordinator; consumed messages are removed after the next poll", store.ErrAttr(err))
	}
}

// startRemoving starts the rounds unless they are running.
func (h *Coordinator) startRemoving() {
	h.mu.Lock()
	defer h.unlock()
	s := &h.space
	if s.written = true; !s.running && !h.failed && (h.Q.Trims.Load() || s.pending() || len(h.settledInDead()) > 0) {
		s.running, s.written = true, false
		h.spawn(h.runRounds)
	}
}

func (h *Coordinator) runRounds() {
	for more := true; more; {
		var pinned bool
		var failed error
		for _, step := range []func(context.Context) error{
			func(ctx context.Context) error { return h.removeSettled(ctx, h.settledByAll(), copied{}) },
			func(ctx context.Context) (err error) { pinned, err = h.spill(ctx); return err },
			h.removeUnsubscribed, h.expireSpared, h.purgeRemoved, h.expireCopies, h.sweepCopies, h.purgeSettledInDead,
		} {
			ctx, cancel := context.WithTimeout(h.base, jsclient.FailoverTimeout)
			failed = errors.Join(failed, step(ctx))
			cancel()
		}
		if failed != nil && h.base.Err() == nil && !jsclient.NoStream(failed) { // the queue is being deleted
			h.s.Store.LimitedLog.Warn(h.base, "cannot free the space of consumed messages; retrying", store.ErrAttr(failed))
		}
		if !tick.Sleep(h.base, removeEvery) {
			h.sweepIfDeleted()
			return
		}
		h.locked(func() {
			more = pinned || failed != nil || h.space.written || h.space.pending()
			h.space.running, h.space.written = more, false
		})
	}
}

// removeBeforeWrite lets the page with an acknowledgement also hold the retained range that results from it. That saves a quiet queue
// one write for each message. A busy queue leaves the removal to the rounds, and so does a quiet one if its record is slow to read.
func (h *Coordinator) removeBeforeWrite(ctx context.Context) {
	if !h.Q.Trims.Load() {
		return
	}
	more, removeNow := h.settledMore(h.Q.CachedRecord())
	if more {
		h.s.n.Freeing.Announce(h.s.Store.ID)
	}
	if !more || !removeNow {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordWait)
	defer cancel()
	_ = h.removeSettled(ctx, h.settledByAll(), copied{}) // the next round retries, and logs its error
}

// settledMore reports whether all floors have risen since the last call, and whether a quiet queue's floor has. cached may be nil.
func (h *Coordinator) settledMore(cached *schema.Record) (more, removeNow bool) {
	h.mu.Lock()
	defer h.unlock()
	s, now := &h.space, time.Now()
	floor := uint64(math.MaxUint64)
	for _, v := range h.liveBuffers {
		floor = min(floor, v.Floor())
	}
	if floor == math.MaxUint64 {
		return false, false
	}
	rose, quiet := floor > s.floor, now.Sub(s.floorRaised) >= quietFor
	if s.floor = floor; rose {
		s.floorRaised = now
	}
	return rose && (cached == nil || h.allStarted(cached)), rose && quiet
}

// settledByAll returns the messages that all groups served here have settled, or none if the queue retains them.
func (h *Coordinator) settledByAll() groupstate.SeqRanges {
	h.mu.Lock()
	defer h.unlock()
	return h.settledByAllLocked()
}

func (h *Coordinator) settledByAllLocked() (all groupstate.SeqRanges) {
	if !h.Q.Trims.Load() {
		return nil
	}
	first := true
	for _, v := range h.liveBuffers {
		if own := v.Settled(2 * maxCopies); first {
			all, first = own, false
		} else {
			all = all.Intersect(own)
		}
	}
	return h.withoutSpared(all)
}

// allStarted reports whether the queue has groups, and all of them have begun here. The caller holds h.mu.
func (h *Coordinator) allStarted(r *schema.Record) bool {
	return len(r.Groups) > 0 && !slices.ContainsFunc(r.Groups, func(g schema.Group) bool {
		served := h.groups[g.ID]
		return served == nil || served.buffers[domain.Live] == nil || !served.buffers[domain.Live].Started()
	})
}

// removeSettled shrinks the retained range by the messages that were settled before the call and still are. It reads the record
// afterwards, so a group that the record lacks was created after they were settled.
func (h *Coordinator) removeSettled(ctx context.Context, settled groupstate.SeqRanges, c copied) error {
	if e := h.currentRetained(); e.advance(settled.Union(c.expired), c.seqs).equal(e) {
		return nil
	}
	r, err := h.s.Store.FreshRecord(ctx, h.Q)
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy != nil || !h.allStarted(r) {
		return nil
	}
	next := h.space.retained.advance(settled.Intersect(h.settledByAllLocked()).Union(c.expired), c.seqs)
	if len(c.seqs) > 0 {
		next.Epoch = c.epoch
	}
	h.setRetained(next)
	return nil
}

// settledInDead returns what can be purged from schema.DeadStream: a sequence up to which all is settled, by subject filter.
// Acknowledged dead letters usually stay, because a group's counters include them. The caller holds h.mu.
func (h *Coordinator) settledInDead() (floors map[string]uint64) {
	add := func(v *readBuffer, filterOf func(domain.GroupRef) string, group domain.GroupRef) {
		if v == nil || v.Floor() <= h.space.purgedInDead[filterOf(group)] {
			return
		}
		if floors == nil {
			floors = make(map[string]uint64)
		}
		floors[filterOf(group)] = v.Floor()
	}
	for _, g := range h.groups {
		add(g.buffers[domain.Redriven], schema.RedrivenFilter, g.ref)
		if h.space.purgesDead && h.Q.Trims.Load() {
			add(g.buffers[domain.Dead], schema.DeadFilter, g.ref)
		}
	}
	return floors
}

// purgeSettledInDead frees the space of settled redriven messages and dead letters, which nothing can list or replay.
func (h *Coordinator) purgeSettledInDead(ctx context.Context) error {
	var floors map[string]uint64
	h.locked(func() { floors = h.settledInDead() })
	if len(floors) == 0 {
		return nil
	}
	if _, err := h.journaledRetained(ctx, false); err != nil { // the same write has the floors
		return err
	}
	for filter, floor := range floors {
		if err := h.s.Store.Account.Purge(ctx, schema.DeadStream, filter, floor+1); err != nil {
			return err
		}
		h.locked(func() {
			if h.space.purgedInDead == nil {
				h.space.purgedInDead = make(map[string]uint64)
			}
			h.space.purgedInDead[filter] = floor
		})
	}
	return nil
}

// A target that was added without a position has not consumed the messages that the queue held at that time. They are spared: they are
// freed only once another group has settled them, or when they expire.

// spared returns the sequence up to which no group here reads the queue. The caller holds h.mu.
func (h *Coordinator) spared() uint64 {
	last := uint64(math.MaxUint64)
	for _, v := range h.liveBuffers {
		last = min(last, v.Spared())
	}
	if last == math.MaxUint64 {
		return 0
	}
	return last
}

// withoutSpared removes them from the messages that all groups have settled. The caller holds h.mu.
func (h *Coordinator) withoutSpared(settled groupstate.SeqRanges) groupstate.SeqRanges {
	if last := h.spared(); last > 0 {
		return settled.Within(last+1, math.MaxUint64)
	}
	return settled
}

// expireSpared removes spared messages that have expired. No group would notice, and they would pin all later ones.
func (h *Coordinator) expireSpared(ctx context.Context) error {
	var spared, removed uint64
	h.locked(func() { spared, removed = h.spared(), h.space.retained.Removed })
	if spared <= removed || !h.Q.Trims.Load() {
		return nil
	}
	info, err := h.s.Store.StreamInfo(ctx, h.Q.Ref.Queue, nil)
	if err != nil || info.State.FirstSeq <= removed+1 {
		return err
	}
	first, err := h.s.Store.FirstSeq(ctx, h.Q.Ref) // the leader alone may be corrupt
	if err != nil || first <= removed+1 {
		return err
	}
	h.removeIfServing(min(first-1, spared), groupstate.Expired)
	return nil
}
