package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"dms/mapping/coordinator/pull"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// An active group receives new messages from its durable consumer. Only the message that the group state needs next is accepted, so
// a consumer in any state can cause a direct read, but cannot lose or reorder messages.

const (
	// A message that is known to be stored is read directly if a waiting pull has not delivered it within lateAfter, or a new pull
	// within newPullTimeout. Further reads do not wait until the consumer responds again.
	lateAfter      = 20 * time.Millisecond
	newPullTimeout = 250 * time.Millisecond
	// A consumer is replaced when it is stalledAfter behind a direct read, or has skipped stored messages maxGaps times in one tick.
	stalledAfter = 5 * time.Second
	maxGaps      = 3
	feedTick     = 30 * time.Second
	// startFor is how long read-ahead is left to a consumer that is still being created.
	startFor = 2 * time.Second
)

// feed connects a group's live state to its consumer. Coordinator.mu guards it.
type feed struct {
	consumer pull.Consumer
	buffer   *readBuffer
	ctx      context.Context // ends when the feed is closed
	cancel   context.CancelFunc
	ticker   *time.Timer
	lastPoll time.Time
	startBy  time.Time // zero after the first attempt to position the consumer

	exists      bool         // as far as this feed knows
	replace     bool         // the consumer has to be deleted and created
	move        bool         // the consumer has to be moved to this node
	pullFailed  bool         // a pull has failed, so the next attempt is delayed
	positioning bool         // position is running
	puller      *pull.Puller // nil while the consumer's position is unknown
	next        uint64       // the sequence that it delivers next
	pulledAt    time.Time    // zero while no pull is outstanding
	tooLarge    bool         // the next message needs a pull of its own

	waiter   chan struct{} // closed to wake await
	late     bool          // reads do not wait for the consumer
	gap      uint64        // a sequence that it skipped; no pulls until the next direct read
	gaps     int
	missed   uint64 // a sequence that a direct read got first, and that the consumer has not reached since
	missedAt time.Time

	acks      feedAcks
	placement placement
}

func (m *Manager) durableOf(ref domain.GroupRef) pull.Consumer {
	return pull.Consumer{Conn: m.Store.Account.Conn, JS: m.Store.JS, Stream: m.Store.Streams.PresentStream(ref.Queue), Name: pull.Name(ref.Group), Creating: m.creating}
}

// DeleteDurable deletes the consumer of a deleted group in the background.
func (m *Manager) DeleteDurable(ref domain.GroupRef) {
	m.Store.Spawn(func() { m.durableOf(ref).Delete(m.Store.Base) })
}

// useFeed records a poll for live messages, and opens the feed if the project's budget allows. Otherwise the group reads directly.
func (g *servedGroup) useFeed(now time.Time) {
	if g.feed == nil {
		if !g.coord.store.Memory.TryAdd(tenancy.MemoryConsumers, consumerCost) {
			return
		}
		f := &feed{consumer: g.coord.manager.durableOf(g.ref), buffer: g.buffer(domain.Live), late: true, startBy: now.Add(startFor)}
		f.ctx, f.cancel = context.WithCancel(g.coord.base)
		f.ticker = g.coord.afterFunc(feedTick, f.tick)
		g.feed = f
		f.startPositioning()
	}
	g.feed.lastPoll = now
}

// feedIsStarting reports whether direct reads only bridge the creation of the consumer. Scheduling by key needs read-ahead at once.
func (buf *readBuffer) feedIsStarting() bool {
	f := buf.group.feed
	return f != nil && f.buffer == buf && !buf.Keyed() && time.Now().Before(f.startBy)
}

// directLimit is how many messages the next direct read requests: while the consumer starts, only what the waiting polls need.
func (buf *readBuffer) directLimit() int {
	if f := buf.group.forwarder; f != nil && f.load.lowOnMemory() {
		return forwardBatch
	}
	if !buf.feedIsStarting() {
		return messagesPerRead
	}
	wanted := 0
	for _, p := range buf.group.polls[domain.Live] {
		wanted += p.request.limit()
	}
	return min(max(wanted, domain.MaxBatch), messagesPerRead)
}

// closeFeed stops receiving. The consumer remains for the next feed, on any node, or expires.
func (g *servedGroup) closeFeed() {
	if f := g.feed; f != nil {
		g.feed = nil
		g.coord.store.Memory.Add(tenancy.MemoryConsumers, -consumerCost)
		f.cancel()
		f.ticker.Stop()
		f.detach()
		f.wake()
	}
}

// dropFeed closes the feed and deletes the durable consumer, for a group that will not need it soon.
func (g *servedGroup) dropFeed() {
	if g.feed != nil {
		g.closeFeed()
		g.coord.manager.DeleteDurable(g.ref)
	}
}

// tick closes the feed of an idle group. Otherwise it keeps the consumer alive, which may need no pull for a long time.
func (f *feed) tick() {
	g := f.buffer.group
	switch {
	case g.feed != f:
	case g.forwarder != nil && time.Since(f.lastPoll) > feedTick:
		g.dropFeed()
	case time.Since(f.lastPoll) > idleTimeout:
		g.closeFeed()
	default:
		if !f.pulling() {
			f.consumer.KeepAlive()
		}
		f.gaps, f.placement.load = 0, 0
		f.ticker.Reset(feedTick)
	}
}

func (f *feed) pulling() bool { return !f.pulledAt.IsZero() }

// detach abandons the outstanding pull and the consumer's position.
func (f *feed) detach() {
	if f.puller != nil {
		f.puller.Close()
	}
	f.puller, f.pulledAt, f.missed = nil, time.Time{}, 0
}

// wake reports whether a read was waiting.
func (f *feed) wake() bool {
	if f.waiter == nil {
		return false
	}
	close(f.waiter)
	f.waiter = nil
	return true
}

// notify serves the group, through the waiting read if there is one.
func (f *feed) notify() {
	if !f.wake() {
		f.buffer.group.recheck() // serving restarts the timer that would do so
	}
}

// usable reports whether the group state's next message can come from the consumer. Copies in the spill stream cannot.
func (f *feed) usable() bool {
	return f.ctx.Err() == nil && f.gap == 0 && f.buffer.ReadFrom() > f.buffer.group.coord.space.retained.Removed
}

// demand takes the next step towards an outstanding pull at the group state's read position.
func (f *feed) demand() {
	if f.positioning || !f.usable() {
		return
	}
	stalled := f.missed != 0 && time.Since(f.missedAt) > stalledAfter || f.pulling() && time.Since(f.pulledAt) > pull.Expiry+stalledAfter
	switch {
	case stalled || f.gaps >= maxGaps:
		f.replace, f.late, f.gaps = true, true, 0
		f.startPositioning()
	case f.pulling():
	case f.placement.wantsMove(time.Now()):
		f.move, f.late = true, true
		f.startPositioning()
	case f.puller == nil || f.next != f.buffer.ReadFrom():
		f.startPositioning()
	default:
		f.ackThrough(f.next - min(f.next, pull.AckWindow+1))
		f.pulledAt = time.Now()
		if f.tooLarge || f.buffer.cache.meanSize > domain.MaxMessageSize/2 {
			f.puller.PullOne()
		} else {
			f.puller.Pull(f.buffer.pullSize())
		}
	}
}

// pullForPolls keeps a pull outstanding while polls wait at the end of the queue.
func (g *servedGroup) pullForPolls() {
	if f := g.feed; f != nil && len(g.polls[domain.Live]) > 0 && !f.buffer.mayHaveUnread() && !f.buffer.Full() && !f.buffer.hasEnoughAhead() {
		f.demand()
	}
}

func (f *feed) startPositioning() {
	f.detach()
	f.positioning = true
	m := f.buffer.group.coord.manager
	f.buffer.group.coord.spawn(func() {
		for backoff := tick.NewBackoff(time.Second, feedTick); ; {
			err := f.position()
			if err == nil || !backoff.Wait(f.ctx) {
				return
			}
			m.Store.LimitedLog.Warn(f.ctx, "the durable consumer of a group is unavailable; reading directly",
				slog.String("group", string(f.buffer.group.ref.Group)), store.ErrAttr(err))
		}
	})
}

// position creates or moves the consumer if necessary, and resets it to the group state's read position. While it runs, it owns
// exists, replace, move and pullFailed. The caller does not hold Coordinator.mu.
func (f *feed) position() error {
	c := f.buffer.group.coord
	if f.pullFailed && !tick.Sleep(f.ctx, time.Second) {
		return nil
	}
	f.pullFailed = false
	var notCreated error // the reset can still succeed, since it needs no metadata leader
	switch {
	case !f.exists || f.replace:
		notCreated = f.consumer.Create(f.ctx, f.replace)
		c.locked(func() { f.placement.recordReplaced(time.Now()) })
	case f.move:
		var here bool
		here, notCreated = f.consumer.MoveHere(f.ctx)
		c.locked(func() { f.placement.recordMove(here, time.Now()) })
	}
	f.move = false
	var from uint64
	c.locked(func() { from = f.buffer.ReadFrom() })
	pending, err := f.consumer.Reset(f.ctx, from)
	c.mu.Lock()
	defer c.unlock()
	if f.ctx.Err() != nil {
		return nil
	}
	f.startBy = time.Time{}
	var p *pull.Puller
	if err == nil {
		p, err = f.consumer.Subscribe(f.receive, c.fail)
	}
	if f.exists, f.replace, f.late = err == nil, err != nil, err != nil; err != nil {
		return errors.Join(notCreated, err)
	}
	f.positioning, f.puller, f.next, f.acks.sent = false, p, from, from-1
	f.buffer.end.recordStored(from - 1 + pending)
	f.notify()
	return nil
}

// receive passes deliveries to the group state. It runs on the subscription's goroutine, without Coordinator.mu.
func (f *feed) receive(p *pull.Puller, got pull.Result) {
	evaluated, verdicts, err := f.buffer.filterRead(got.Messages)
	left := uint64(len(got.Messages) - evaluated) // the consumer is reset to deliver these again
	got.Messages, got.Pending = got.Messages[:evaluated], got.Pending+left
	if err != nil { // a direct read reports it
		got = pull.Result{Ended: true, Failed: true}
	}
	c := f.buffer.group.coord
	c.mu.Lock()
	defer c.unlock()
	if f.puller != p {
		return
	}
	if got.Ended {
		f.pulledAt, f.tooLarge = time.Time{}, got.TooLarge
	}
	if len(got.Messages) > 0 {
		f.accept(got, verdicts)
		f.placement.recordDelivered(got.Messages)
	}
	if f.late = got.Failed; got.Failed {
		f.exists, f.pullFailed = false, true
	}
	if got.Failed || got.Redelivered || left > 0 || f.gap != 0 {
		f.detach()
	}
	f.notify()
}

// accept reads the messages into the group state, up to the first gap.
func (f *feed) accept(got pull.Result, verdicts filtered) {
	buf, now := f.buffer, time.Now()
	last := got.Messages[len(got.Messages)-1].Seq
	f.next, f.acks.delivery = last+1, got.Delivery
	buf.end.recordStored(last + got.Pending)
	if last >= f.missed {
		f.missed = 0
	}
	f.scheduleAck() // a direct read may have been so much faster that they are settled already
	fresh, from := buf.unread(got.Messages), buf.ReadFrom()
	for i, m := range fresh {
		if want := from + uint64(i); m.Seq != want || !f.usable() {
			fresh, f.gap = fresh[:i], want
			break
		}
	}
	if len(fresh) == 0 {
		return
	}
	buf.group.admit(buf, fresh, verdicts, now)
	buf.group.coord.node.readByConsumer.Add(int64(len(fresh)))
	buf.group.coord.recordChange(buf)
	buf.ahead.failed = false
	// Only a direct read satisfies an announcement without a sequence.
	buf.ahead.shortRead = buf.ReadFrom() > buf.end.lastStored && !buf.ahead.lastDirect.Before(buf.end.announcedAt)
	if got.Ended || buf.ahead.shortRead {
		buf.ahead.lastRead = now
	}
}

// await requests messages from the consumer, and waits briefly if some are known to be stored. It reports whether the read
// position has advanced. The caller holds Coordinator.mu, which is released during the wait.
func (f *feed) await() bool {
	buf, c, from, timeout := f.buffer, f.buffer.group.coord, f.buffer.ReadFrom(), newPullTimeout
	if f.pulling() && from+messagesPerRead > buf.end.lastStored {
		timeout = lateAfter
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for expired := false; buf.ReadFrom() == from; {
		f.demand()
		if f.late = f.late || expired; f.late || from > buf.end.lastStored || !f.usable() {
			return false
		}
		woken := make(chan struct{})
		f.waiter = woken
		c.unlocked(func() {
			select {
			case <-woken:
			case <-timer.C:
				expired = true
			}
		})
		f.waiter = nil
	}
	return true
}

// recordDirect records the messages that a sequential direct read got before the consumer.
func (f *feed) recordDirect(got []jsclient.Message) {
	if hasSeq(got, f.gap) {
		f.gaps++
	}
	f.gap = 0
	if len(got) > 0 && f.pulling() && f.missed == 0 {
		f.missed, f.missedAt = got[0].Seq, time.Now()
	}
}

// The consumer's acknowledgement floor follows the settled floor in the journal. It is never read back.

// ackEvery batches the acknowledgements of many journal writes into one.
const ackEvery = 250 * time.Millisecond

type feedAcks struct {
	writing   uint64 // the settled floor in the current journal write
	journaled uint64
	sent      uint64
	delivery  uint64 // consumer sequence of the latest delivery
	scheduled bool
}

// ackJournaled follows a successful journal write. The caller holds Coordinator.mu.
func (c *Coordinator) ackJournaled() {
	for _, g := range c.groups {
		if f := g.feed; f != nil {
			f.acks.journaled = f.acks.writing
			f.scheduleAck()
		}
		if p := g.pusher(); p != nil {
			p.stored = p.writing
		}
	}
}

func (f *feed) scheduleAck() {
	if f.acks.scheduled || f.acks.journaled <= f.acks.sent {
		return
	}
	f.acks.scheduled = true
	f.buffer.group.coord.afterFunc(ackEvery, func() {
		f.acks.scheduled = false
		f.ackThrough(f.acks.journaled)
	})
}

// ackThrough acknowledges the deliveries up to a stream sequence.
func (f *feed) ackThrough(seq uint64) {
	last := f.next - 1
	if seq = min(seq, last); f.puller != nil && seq > f.acks.sent && last-seq < f.acks.delivery {
		f.acks.sent = seq
		f.consumer.Ack(seq, f.acks.delivery-(last-seq))
	}
}
