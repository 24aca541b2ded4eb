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
// not block or take Coordinator.mu, because end calls it under that lock. The caller holds Coordinator.mu.
func (c *Coordinator) whenJournaled(f func(error)) {
	if c.failed {
		f(errFailed)
		return
	}
	c.onJournaled = append(c.onJournaled, f)
	c.wakeWriter()
}

func (c *Coordinator) wakeWriter() { signal(c.writeSignal) }

// recordChange schedules a write of the group state's operations within lazyWriteDelay. The caller holds Coordinator.mu.
func (c *Coordinator) recordChange(buf *readBuffer) {
	c.changed[buf.name] = buf.State
	c.announceIfWanted()
	c.wakeWriterSoon()
}

// wakeWriterSoon wakes the writer within lazyWriteDelay, so that a change can join a write for a request. The caller holds Coordinator.mu.
func (c *Coordinator) wakeWriterSoon() {
	if c.lazyTimer == nil {
		c.lazyTimer = c.afterFunc(lazyWriteDelay, func() {
			c.lazyTimer = nil
			c.wakeWriter()
		})
	}
}

// runWriter journals the operations, one write at a time, until the coordinator ends. Those that arise during a write join the next.
func (c *Coordinator) runWriter(ctx context.Context) {
	defer close(c.writerDone)
	c.try(func() { c.writeUntilEnd(ctx) })
	for len(c.inWrite) > 0 { // only after a panic
		c.try(func() { callEach(&c.inWrite, errFailed) })
	}
}

func (c *Coordinator) writeUntilEnd(ctx context.Context) {
	for {
		select {
		case <-c.writeSignal:
		case <-ctx.Done():
			c.endGracefully(context.Cause(ctx))
			return
		}
		c.removeBeforeWrite(ctx)
		states, pageHeader, due := c.takeChanges(false)
		c.locked(c.announceIfWanted) // after takeChanges, so that it covers every acknowledgement of this write
		started := time.Now()
		var err error
		writes := due || pageHeader.Pending && !c.pendingJournaled
		if writes {
			// A stopping node finishes this write, and then journals the later changes.
			more, cancel := extendContext(ctx, c.gracePeriod)
			err = c.journal.Write(more, states, pageHeader)
			cancel()
		}
		if err != nil {
			c.end(err)
		} else if writes {
			c.pendingJournaled = pageHeader.Pending
			c.locked(func() {
				c.lastWrite, c.leasesInWrite = started, 0
				c.writing, c.writeTook = false, time.Since(started)
				c.ackJournaled()
				c.endEarlyWrite()
			})
		}
		callEach(&c.inWrite, err)
		if err != nil {
			return
		}
		c.startRemoving()
	}
}

// takeChanges returns the operations to write, the pages' other fields, and whether a write is due. It moves the waiting callbacks to
// c.inWrite. The last write is a snapshot if the journal has grown since the previous one.
func (c *Coordinator) takeChanges(last bool) (states map[string][]groupstate.Op, pageHeader journal.Page, due bool) {
	c.mu.Lock()
	defer c.unlock()
	if c.failed {
		return nil, pageHeader, false
	}
	states = make(map[string][]groupstate.Op, len(c.changed))
	for name, state := range c.changed {
		if ops := state.Unsaved(); len(ops) > 0 {
			states[name] = ops
		}
	}
	clear(c.changed)
	c.leasesInWrite, c.leasesUnwritten = c.leasesInWrite+c.leasesUnwritten, 0
	c.inWrite, c.onJournaled = c.onJournaled, nil
	due, c.mustWrite = c.mustWrite, false
	snapshot := (due || len(states) > 0) && c.journal.SnapshotDue() || last && c.journal.HasGrown()
	for _, g := range c.groups {
		if g.feed != nil {
			g.feed.acks.writing = g.feed.buffer.Floor()
		}
		if p := g.pusher(); p != nil {
			p.writing = p.currentReservation()
		}
		for _, buf := range g.buffers {
			if snapshot {
				states[buf.name] = buf.Snapshot()
			}
		}
	}
	pageHeader = journal.Page{Pending: c.hasPendingWorkLocked(), Snapshot: snapshot, Ended: last, RetainedRange: journal.RetainedRange(c.retainedToStore(snapshot))}
	if due = due || len(states) > 0; due {
		c.writing = true
		pageHeader.LastKey = c.lastKey.toStore(snapshot)
	}
	return states, pageHeader, due
}

// hasPendingWorkLocked reports whether messages are in flight, delayed, or have to be forwarded, dead-lettered or deleted. The caller holds Coordinator.mu.
func (c *Coordinator) hasPendingWorkLocked() bool {
	if c.mover.Active() || c.space.pending() {
		return true
	}
	for _, g := range c.groups {
		if g.forwarder != nil && g.forwarder.running {
			return true
		}
		for _, buf := range g.buffers {
			if buf.Out() > 0 || buf.InGrace() || len(buf.FirstDying(1)) > 0 {
				return true
			}
		}
	}
	return false
}

func (c *Coordinator) hasPendingWork() bool {
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	return c.hasPendingWorkLocked()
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
// that handle. The caller holds Coordinator.mu.
func (c *Coordinator) writeBeforeRejecting(out settleResults) {
	if !c.isExclusive(time.Now()) && slices.ContainsFunc(out.Rejected, func(r rejection) bool { return r != accepted }) {
		c.mustWrite = true
	}
}

// checkEvery is how often a coordinator that only serves reads checks whether it was replaced.
const checkEvery = 30 * time.Second

// stopIfFenced starts that check in the background if it is due, and stops a replaced coordinator. The caller holds Coordinator.mu.
func (c *Coordinator) stopIfFenced() {
	serves := c.base != nil // an OfflineState does not
	if !serves || time.Since(c.lastWrite) < checkEvery || time.Since(c.lastCheck) < checkEvery {
		return
	}
	c.lastCheck = time.Now()
	c.spawn(func() {
		if last, seq, err := c.manager.lastPage(c.base, c.Queue.Ref.Queue); err == nil && seq > 0 && last.Writer != c.journal.ID() {
			c.handOverNow()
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
	for _, c := range all {
		c.try(func() { c.flush(func(err error) { stored <- err }) })
	}
	for range all {
		select {
		case <-stored: // after an error, the coordinator has ended
		case <-ctx.Done():
		}
	}
	return func() { n.writeThrough.Add(-1) }
}

// flush calls f once the journal has all changes made so far, or with an error if the coordinator ends first. The caller does
// not hold Coordinator.mu.
func (c *Coordinator) flush(f func(error)) {
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil {
		f(c.endedBy)
		return
	}
	c.whenJournaled(f)
}

// writesThrough reports whether every response must wait for the journal. The caller holds Coordinator.mu.
func (c *Coordinator) writesThrough() bool {
	return c.leaving || c.store.Base.Err() != nil || c.node.writeThrough.Load() > 0
}

// A coordinator may deliver ahead of the journal only shortly after a write, and a quiet queue has had none. So a sender
// announces its message before it stores it, and the coordinator writes an empty page concurrently. The lease then shares the
// page of its acknowledgement. This is only an optimization: deliver alone decides whether a response may precede its lease.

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
func (m *Manager) NotifySending(q *store.Queue) {
	if q.Mode != domain.Normal || q.IsTopic() {
		return
	}
	now := time.Now().UnixMilli()
	if now-m.lookupOf(q.Ref.Queue).lastSend.Swap(now) < journal.ExclusiveFor.Milliseconds() {
		return
	}
	if c := m.CoordinatorOf(q.Ref.Queue); c != nil {
		c.expectMessages()
	} else if m.node.peers != nil {
		m.node.peers.AnnounceSending(q.Ref.Queue)
	}
}

// expectMessages starts an early write if a poll is likely to gain from it.
func (c *Coordinator) expectMessages() {
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	stored := time.Now().Add(c.writeTook) // a send takes about as long as a journal write
	if c.endedBy != nil || c.writing || c.early.running || c.writesThrough() || c.isExclusive(stored) {
		return
	}
	for _, g := range c.groups {
		if !g.gainsFromEarlyWrite() {
			continue
		}
		if c.early.attempts++; c.early.attempts <= maxMisses || c.early.attempts%retryEvery == 0 {
			c.early.running, c.mustWrite = true, true
			c.wakeWriter()
		}
		return
	}
}

// gainsFromEarlyWrite reports whether a poll waits that would get any new message, and is expected to settle it within
// lazyWriteDelay. For a slower consumer, the early write would be an additional one.
func (g *servedGroup) gainsFromEarlyWrite() bool {
	if !g.ackSpeed.prompt || len(g.polls[domain.Live]) == 0 || len(g.buffer(domain.Live).TagFilter().Tags) > 0 {
		return false
	}
	r := g.route.Load()
	return r == nil || r.Filter == "" && r.Target == nil && g.gate.policy == domain.DeliveryPolicy{}
}

// awaitsEarlyWrite reports whether leasing from a group state should wait for the early write. A lease would wait for it anyway, and
// then for a write of its own. No poll may time out meanwhile, because its empty response would be wrong.
func (g *servedGroup) awaitsEarlyWrite(buf *readBuffer, now time.Time) bool {
	return g.coord.early.running && buf.kind == domain.Live && !g.coord.isExclusive(now) && g.gainsFromEarlyWrite() && !g.hasOverduePoll()
}

// endEarlyWrite follows every successful journal write, and serves the polls that have waited. The caller holds Coordinator.mu.
func (c *Coordinator) endEarlyWrite() {
	if !c.early.running {
		return
	}
	c.early.running = false
	for _, g := range c.groups {
		if g.hasPolls() {
			g.serve()
		}
	}
}

// recordSettled follows a request that settles messages of a group state.
func (g *servedGroup) recordSettled(buf *readBuffer) {
	if buf.kind == domain.Redriven { // settled redriven messages are purged, which frees storage
		g.coord.node.Freeing.Announce(g.coord.store.ID)
	}
	if buf.kind == domain.Live && buf.Out() == 0 {
		g.ackSpeed.prompt = time.Now().UnixMilli()-g.ackSpeed.responded.Load() < lazyWriteDelay.Milliseconds()
	}
}
