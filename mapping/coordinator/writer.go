package coordinator

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/store"
)

// whenJournaled calls f once the journal has all changes made so far, or with an error if the coordinator ends first. f must
// not block or take h.mu, because end calls it under that lock. The caller holds h.mu.
func (h *Coordinator) whenJournaled(f func(error)) {
	if h.failed {
		f(errFailed)
		return
	}
	h.onJournaled = append(h.onJournaled, f)
	h.wakeWriter()
}

func (h *Coordinator) wakeWriter() { signal(h.writeSignal) }

// recordChange schedules a write of the group state's operations within lazyWriteDelay. The caller holds h.mu.
func (h *Coordinator) recordChange(v *readBuffer) {
	h.changed[v.name] = v.State
	h.announceIfWanted()
	h.wakeWriterSoon()
}

// wakeWriterSoon wakes the writer within lazyWriteDelay, so that a change can join a write for a request. The caller holds h.mu.
func (h *Coordinator) wakeWriterSoon() {
	if h.lazyTimer == nil {
		h.lazyTimer = h.afterFunc(lazyWriteDelay, func() {
			h.lazyTimer = nil
			h.wakeWriter()
		})
	}
}

// runWriter journals the operations, one write at a time, until the coordinator ends. Those that arise during a write join the next.
func (h *Coordinator) runWriter(ctx context.Context) {
	defer close(h.writerDone)
	h.try(func() { h.writeUntilEnd(ctx) })
	for len(h.inWrite) > 0 { // only after a panic
		h.try(func() { callEach(&h.inWrite, errFailed) })
	}
}

func (h *Coordinator) writeUntilEnd(ctx context.Context) {
	for {
		select {
		case <-h.writeSignal:
		case <-ctx.Done():
			h.endGracefully(context.Cause(ctx))
			return
		}
		h.removeBeforeWrite(ctx)
		lines, pageHeader, due := h.takeChanges(false)
		h.locked(h.announceIfWanted) // after takeChanges, so that it covers every acknowledgement of this write
		started := time.Now()
		var err error
		writes := due || pageHeader.Pending && !h.pendingJournaled
		if writes {
			// A stopping node finishes this write, and then journals the later changes.
			more, cancel := extendContext(ctx, h.gracePeriod)
			err = h.journal.Write(more, lines, pageHeader)
			cancel()
		}
		if err != nil {
			h.end(err)
		} else if writes {
			h.pendingJournaled = pageHeader.Pending
			h.locked(func() {
				h.lastWrite, h.leasesInWrite = started, 0
				h.writing, h.writeTook = false, time.Since(started)
				h.ackJournaled()
				h.endEarlyWrite()
			})
		}
		callEach(&h.inWrite, err)
		if err != nil {
			return
		}
		h.startRemoving()
	}
}

// takeChanges returns the operations to write, the pages' other fields, and whether a write is due. It moves the waiting callbacks to
// h.inWrite. The last write is a snapshot if the journal has grown since the previous one.
func (h *Coordinator) takeChanges(last bool) (lines map[string][]groupstate.Op, pageHeader journal.Page, due bool) {
	h.mu.Lock()
	defer h.unlock()
	if h.failed {
		return nil, pageHeader, false
	}
	lines = make(map[string][]groupstate.Op, len(h.changed))
	for name, l := range h.changed {
		if ops := l.Unsaved(); len(ops) > 0 {
			lines[name] = ops
		}
	}
	clear(h.changed)
	h.leasesInWrite, h.leasesUnwritten = h.leasesInWrite+h.leasesUnwritten, 0
	h.inWrite, h.onJournaled = h.onJournaled, nil
	due, h.mustWrite = h.mustWrite, false
	snapshot := (due || len(lines) > 0) && h.journal.SnapshotDue() || last && h.journal.HasGrown()
	for _, g := range h.groups {
		if g.feed != nil {
			g.feed.acks.writing = g.feed.v.Floor()
		}
		if p := g.pusher(); p != nil {
			p.writing = p.currentReservation()
		}
		for _, v := range g.buffers {
			if snapshot {
				lines[v.name] = v.Snapshot()
			}
		}
	}
	pageHeader = journal.Page{Pending: h.hasPendingWorkLocked(), Snapshot: snapshot, Ended: last, RetainedRange: journal.RetainedRange(h.retainedToStore(snapshot))}
	if due = due || len(lines) > 0; due {
		h.writing = true
		pageHeader.LastKey = h.lastKey.toStore(snapshot)
	}
	return lines, pageHeader, due
}

// hasPendingWorkLocked reports whether messages are in flight, delayed, or have to be forwarded, dead-lettered or deleted. The caller holds h.mu.
func (h *Coordinator) hasPendingWorkLocked() bool {
	if h.mover.Active() || h.space.pending() {
		return true
	}
	for _, g := range h.groups {
		if g.forwarder != nil && g.forwarder.running {
			return true
		}
		for _, v := range g.buffers {
			if v.Out() > 0 || v.InGrace() || len(v.FirstDying(1)) > 0 {
				return true
			}
		}
	}
	return false
}

func (h *Coordinator) hasPendingWork() bool {
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	return h.hasPendingWorkLocked()
}

// signal wakes the goroutine that waits on a channel with a buffer of one, without blocking.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// A replaced coordinator finds out at its next write. Responses that involve no write need the checks in this file.

// writeBeforeRejecting forces a write before a response that rejects a receipt handle, because a successor may have issued
// that handle. The caller holds h.mu.
func (h *Coordinator) writeBeforeRejecting(out settleResults) {
	if !h.isExclusive(time.Now()) && slices.ContainsFunc(out.Rejected, func(r rejection) bool { return r != accepted }) {
		h.mustWrite = true
	}
}

// checkEvery is how often a coordinator that only serves reads checks whether it was replaced.
const checkEvery = 30 * time.Second

// stopIfFenced starts that check in the background if it is due, and stops a replaced coordinator. The caller holds h.mu.
func (h *Coordinator) stopIfFenced() {
	serves := h.base != nil // an OfflineState does not
	if !serves || time.Since(h.lastWrite) < checkEvery || time.Since(h.lastCheck) < checkEvery {
		return
	}
	h.lastCheck = time.Now()
	h.spawn(func() {
		if last, seq, err := h.s.lastPage(h.base, h.Q.Ref.Queue); err == nil && seq > 0 && last.Writer != h.journal.ID() {
			h.handOverNow()
		}
	})
}

// A coordinator delivers some messages just before their leases are journaled. It cannot journal them once its node's
// embedded NATS server has stopped, and a successor would then redeliver messages that are in flight.

// WriteThrough makes all coordinators on this node journal before they respond, until end is called. It returns once all
// earlier responses are journaled, or ctx ends. A node calls it before it restarts its embedded NATS server.
func (n *Node) WriteThrough(ctx context.Context) (end func()) {
	n.writeThrough.Add(1)
	all := n.AllCoordinators()
	stored := make(chan error, len(all))
	for _, h := range all {
		h.try(func() { h.flush(func(err error) { stored <- err }) })
	}
	for range all {
		select {
		case <-stored: // after an error, the coordinator has ended
		case <-ctx.Done():
		}
	}
	return func() { n.writeThrough.Add(-1) }
}

// flush is whenJournaled for a caller that does not hold h.mu.
func (h *Coordinator) flush(f func(error)) {
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy != nil {
		f(h.endedBy)
		return
	}
	h.whenJournaled(f)
}

// writesThrough reports whether every response must wait for the journal. The caller holds h.mu.
func (h *Coordinator) writesThrough() bool {
	return h.leaving || h.s.Store.Base.Err() != nil || h.s.n.writeThrough.Load() > 0
}

// A coordinator may deliver ahead of the journal only shortly after a write, and a quiet queue has had none. So a sender
// announces its message before it stores it, and the coordinator writes an empty page concurrently. The lease then shares the
// page of its acknowledgement. This is only an optimization: deliverTo alone decides whether a response may precede its lease.

// After maxMisses early writes without a delivery ahead of the journal, as on slow storage, only one in retryEvery is made.
const (
	maxMisses  = 3
	retryEvery = 16
)

// earlyWrite is a coordinator's state for these writes. Coordinator.mu guards it.
type earlyWrite struct {
	running  bool // long polls wait for it
	attempts int  // since the last delivery ahead of the journal, including the skipped ones
}

// ackSpeed records whether a group settles a lease before the coordinator would journal it.
type ackSpeed struct {
	responded atomic.Int64 // when the latest lease was sent to its client, Unix milliseconds; written without Coordinator.mu
	prompt    bool
}

// NotifySending notifies the coordinator of a quiet standard queue, on any node, that this node is about to store messages.
func (s *Manager) NotifySending(q *store.Queue) {
	if q.Mode != domain.Normal || q.IsTopic() {
		return
	}
	now := time.Now().UnixMilli()
	if now-s.lookupOf(q.Ref.Queue).lastSend.Swap(now) < journal.ExclusiveFor.Milliseconds() {
		return
	}
	if h := s.CoordinatorOf(q.Ref.Queue); h != nil {
		h.expectMessages()
	} else if s.n.peers != nil {
		s.n.peers.AnnounceSending(q.Ref.Queue)
	}
}

// expectMessages starts an early write if a poll is likely to gain from it.
func (h *Coordinator) expectMessages() {
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	stored := time.Now().Add(h.writeTook) // a send takes about as long as a journal write
	if h.endedBy != nil || h.writing || h.early.running || h.writesThrough() || h.isExclusive(stored) {
		return
	}
	for _, g := range h.groups {
		if !g.gainsFromEarlyWrite() {
			continue
		}
		if h.early.attempts++; h.early.attempts <= maxMisses || h.early.attempts%retryEvery == 0 {
			h.early.running, h.mustWrite = true, true
			h.wakeWriter()
		}
		return
	}
}

// gainsFromEarlyWrite reports whether a poll waits that would get any new message, and is expected to settle it within
// lazyWriteDelay. For a slower consumer, the early write would be an additional one.
func (g *servedGroup) gainsFromEarlyWrite() bool {
	if !g.ackSpeed.prompt || len(g.polls[domain.Live]) == 0 || len(g.buffer(domain.Live).Chosen().MessageTags) > 0 {
		return false
	}
	r := g.route.Load()
	return r == nil || r.Filter == "" && r.Target == nil && g.gate.policy == domain.DeliveryPolicy{}
}

// awaitsEarlyWrite reports whether leasing from a group state should wait for the early write. A lease would wait for it anyway, and
// then for a write of its own. No poll may time out meanwhile, because its empty response would be wrong.
func (g *servedGroup) awaitsEarlyWrite(v *readBuffer, now time.Time) bool {
	return g.h.early.running && v.kind == domain.Live && !g.h.isExclusive(now) && g.gainsFromEarlyWrite() && !g.hasOverduePoll()
}

// endEarlyWrite follows every successful journal write, and serves the polls that have waited. The caller holds h.mu.
func (h *Coordinator) endEarlyWrite() {
	if !h.early.running {
		return
	}
	h.early.running = false
	for _, g := range h.groups {
		if g.hasPolls() {
			g.serve()
		}
	}
}

// recordSettled follows a request that settles messages of a group state.
func (g *servedGroup) recordSettled(v *readBuffer) {
	if v.kind == domain.Redriven { // see purgeRedriven
		g.h.s.n.Freeing.Announce(g.h.s.Store.ID)
	}
	if v.kind == domain.Live && v.Out() == 0 {
		g.ackSpeed.prompt = time.Now().UnixMilli()-g.ackSpeed.responded.Load() < lazyWriteDelay.Milliseconds()
	}
}
