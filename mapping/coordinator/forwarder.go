package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
	"dms/mapping/quota"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A group with a target has one consumer, inside the coordinator: it leases a batch, stores the copies, and then settles the batch.

const (
	forwardBatch = domain.MaxBulkReceive
	// forwardLease outlasts any attempt. Nothing waits for it: the forwarder ends its leases, or else the next coordinator does.
	forwardLease = 10 * time.Minute

	maxRetryPause = 5 * time.Second
	// minRefusedPause is the shortest pause after another project has refused a batch.
	minRefusedPause = time.Second
	// maxIdlePause is the polling interval while all remaining messages are delayed or being dead-lettered.
	maxIdlePause = 500 * time.Millisecond
	// maxReadWait keeps an unavailable source from holding the slots of other targets.
	maxReadWait = time.Second
)

// forwarder delivers a group's messages to its target. Coordinator.mu guards the fields from running to sheddable. Unless a method says
// otherwise, its caller does not hold that lock.
type forwarder struct {
	group    *servedGroup
	ctx      context.Context // ends with the group or the coordinator
	cancel   context.CancelFunc
	running  bool
	status   domain.TargetStatus
	failures failureRun
	load     forwardLoad

	// refused means that another project has refused the latest batch. sheddable is then the result of Coordinator.sheddable.
	refused   bool
	sheddable groupstate.SeqRanges

	arrived, reconfigured chan struct{} // end a pause

	target forward.QueueTarget // only run delivers to it
	http   *pusher             // nil unless the target is an HTTP endpoint, in which case it replaces run
}

func (n *Node) RoutingTotals() domain.RoutingTotals {
	t := n.routed.Snapshot()
	t.PushRequests, t.PushFailures, t.PushInFlight = n.pushed.Load(), n.pushFailures.Load(), n.pushSlots.InFlight()
	return t
}

// addForwarder begins the group at start unless it has begun, and ends the leases of earlier coordinators. The caller holds Coordinator.mu.
func (g *servedGroup) addForwarder(start uint64) {
	f := &forwarder{group: g, arrived: make(chan struct{}, 1), reconfigured: make(chan struct{}, 1)}
	f.ctx, f.cancel = context.WithCancel(g.coord.base)
	f.target = forward.QueueTarget{Project: g.coord.store, Notifier: g.coord.manager, Partners: g.coord.node.Targets.Partners, Source: g.coord.Queue, Group: g.ref.Group}
	g.forwarder = f
	g.buffer(domain.Live).begin(origin{Start: start})
	r := g.route.Load()
	if r.Target.IsHTTP() {
		f.http = &pusher{forwarder: f}
	}
	// The requests of an earlier coordinator may still be running. Where that matters, their leases expire by themselves.
	keepsLeases := f.http != nil && (g.coord.Queue.Mode == domain.FIFO || r.Delivery.MaxInFlight > 0)
	for _, buf := range f.buffers() {
		views, _ := buf.Views()
		for _, m := range views {
			if id, inFlight := buf.BatchOf(m.Seq); inFlight && !keepsLeases {
				buf.ReturnBatch(id)
			}
		}
		g.coord.recordChange(buf)
	}
}

// buffers returns the group states whose messages are forwarded, in order of priority. The caller holds Coordinator.mu.
func (f *forwarder) buffers() []*readBuffer {
	return f.group.buffersFor(&poll{request: ConsumeRequest{Kind: domain.Live}})
}

// hasWork reports whether messages may be waiting. The caller holds Coordinator.mu.
func (f *forwarder) hasWork() bool {
	return f.ctx.Err() == nil && !f.status.NeedsSecret && !f.status.NeedsAuthorization && !f.group.paused() &&
		slices.ContainsFunc(f.buffers(), (*readBuffer).mayHaveUnsettled)
}

func (buf *readBuffer) mayHaveUnsettled() bool {
	known, _ := buf.KnownFrom(0)
	return known > 0 || buf.mayHaveUnread()
}

// startForwarding runs the group's forwarder, if it has one, until no work is left. The caller holds Coordinator.mu.
func (g *servedGroup) startForwarding() {
	if f := g.forwarder; f != nil && !f.running && f.hasWork() {
		f.running = true
		if f.http != nil {
			g.coord.spawn(f.http.run)
		} else {
			g.coord.spawn(f.run)
		}
	}
}

// waitingConsumers counts the polls of clients for the queue's messages. The caller holds Coordinator.mu.
func (g *servedGroup) waitingConsumers() int {
	if g.forwarder != nil {
		return 0
	}
	return len(g.polls[domain.Live])
}

// run delivers batches until no work is left.
func (f *forwarder) run() {
	failing, idle := tick.NewBackoff(2*jsclient.FirstPause, maxRetryPause), tick.NewBackoff(2*jsclient.FirstPause, maxIdlePause)
	var err error
	for failures := 0; f.continues(); {
		if wait := f.tokenWait(); wait > 0 {
			f.pause(wait, nil)
			continue
		}
		if err == nil {
			failures = 0
		}
		var leased bool
		switch leased, err = f.attempt(err != nil); {
		case quota.NoSpace(err):
			f.pause(quotaRetryPause, nil)
		case err != nil:
			failures++
			f.pauseAfterFailure(failures, failing.Next())
		case leased:
			failing.Reset()
			idle.Reset()
		case !f.continues():
			return
		default:
			failing.Reset()
			f.pause(idle.Next(), f.arrived)
		}
	}
}

func (f *forwarder) continues() bool {
	f.group.coord.mu.Lock()
	defer f.group.coord.unlock()
	if f.ctx.Err() != nil {
		return false // running stays set, so the last journal page has Pending set
	}
	if f.running = f.hasWork(); !f.running {
		f.status.FailingSince = time.Time{}
		if f.http != nil {
			f.http.breaker.ForgetMessages()
		}
	}
	return f.running
}

func (f *forwarder) pause(d time.Duration, orUntil <-chan struct{}) {
	select {
	case <-time.After(d):
	case <-orUntil:
	case <-f.reconfigured:
	case <-f.ctx.Done():
	}
}

// pauseAfterFailure waits for the next attempt. New messages shorten the default pause of a refused subscription, because each
// attempt also checks whether its backlog fills the topic or the project.
func (f *forwarder) pauseAfterFailure(failures int, byDefault time.Duration) {
	var refused bool
	f.group.coord.locked(func() { refused = f.refused })
	wait := f.retryPause(failures, byDefault)
	if !refused || wait != byDefault || wait <= minRefusedPause {
		f.pause(wait, nil)
		return
	}
	select {
	case <-time.After(minRefusedPause):
		f.pause(wait-minRefusedPause, f.arrived)
	case <-f.reconfigured:
	case <-f.ctx.Done():
	}
}

// attempt delivers one batch, and reports whether there was one.
func (f *forwarder) attempt(retry bool) (leased bool, err error) {
	release, err := f.group.coord.manager.slots.AcquireProject(f.ctx, retry)
	if err != nil {
		return false, err
	}
	defer release()
	var b *forward.Batch
	err = f.group.coord.manager.Transfer(f.ctx, func() (err error) {
		b, err = f.forwardNext()
		return err
	})
	f.pace(b)
	return b != nil, err
}

// forwardNext delivers a batch in a slot of the node. It returns nil if there was none.
func (f *forwarder) forwardNext() (*forward.Batch, error) {
	c := f.group.coord
	release, err := c.manager.slots.AcquireNode(f.ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	b, err := f.lease()
	if b == nil && err == nil && f.awaitRead() {
		b, err = f.lease()
	}
	if b != nil {
		err = f.deliver(b)
		f.settle(b)
		if err == nil && b.TargetMissing {
			// Otherwise a successor could deliver these to a recreated queue, behind later messages of their keys.
			_, err = c.journaledRetained(f.ctx, false)
		}
	}
	f.recordResult(b, err)
	return b, err
}

// deliver sets a batch's results. It loads the route after the lease, so no message meets a route that was replaced before its send.
func (f *forwarder) deliver(b *forward.Batch) error {
	r := f.group.route.Load()
	s, err := r.Selector()
	if err != nil || r.paused() {
		return err
	}
	if err := f.group.coord.manager.slots.FilterBatch(f.ctx, s, b); err != nil {
		return err
	}
	if err := f.group.coord.manager.slots.SignBatch(f.ctx, s, b, r.topic); err != nil {
		return err
	}
	if err := f.target.Deliver(f.ctx, b, s, r.Target); b.Refusal == nil {
		return err
	}
	if r.Target.Subscriber != "" {
		f.group.coord.node.refusals.note(r.Target.Queue.Project, f.group.ref.Project)
	}
	if err := f.shed(b); err != nil && f.ctx.Err() == nil {
		f.group.coord.store.LimitedLog.Warn(f.ctx, "failed to measure a backlog for another project; keeping it", store.ErrAttr(err))
	}
	if slices.Contains(b.Results, forward.Undelivered) {
		return b.Refusal
	}
	return nil // the next batch need not wait
}

// awaitRead waits for a read that has outlasted its poll, so that the read runs within the forwarder's slot. It reports whether
// messages are cached.
func (f *forwarder) awaitRead() bool {
	c := f.group.coord
	c.mu.Lock()
	defer c.unlock()
	buf := f.group.buffer(domain.Live)
	if buf.ahead.running {
		idle := make(chan struct{})
		buf.ahead.whenIdle = append(buf.ahead.whenIdle, func() { close(idle) })
		c.unlocked(func() {
			select {
			case <-idle:
			case <-time.After(maxReadWait):
			case <-f.ctx.Done():
			}
		})
	}
	return len(buf.cache.bodies) > 0
}

// startPoll starts a short poll for at most maxCount messages. The caller holds Coordinator.mu.
func (f *forwarder) startPoll(maxCount int, lease time.Duration) (*poll, <-chan response[LeasedBatch]) {
	g, now := f.group, time.Now()
	responses, respond := firstResponse[LeasedBatch]()
	p := &poll{
		request: ConsumeRequest{Kind: domain.Live, Batch: NewBatchID(), Limit: maxCount, AckWait: lease}, arrivedAt: now, until: now,
		respond: respond,
	}
	if g.hasRedriven {
		g.buffer(domain.Redriven).begin(origin{})
	}
	if f.wantsFeed(now) {
		g.useFeed(now)
	}
	g.polls[domain.Live] = append(g.polls[domain.Live], p)
	g.recheck()
	return p, responses
}

// lease performs a short poll. It returns nil if no message is deliverable.
func (f *forwarder) lease() (*forward.Batch, error) {
	var p *poll
	var responses <-chan response[LeasedBatch]
	f.group.coord.locked(func() {
		if f.hasWork() {
			p, responses = f.startPoll(forwardBatch, forwardLease)
		}
	})
	if p == nil {
		return nil, nil
	}
	select {
	case <-f.ctx.Done():
		return nil, nil
	case o := <-responses:
		if errors.Is(o.err, ErrMoved) {
			return nil, nil
		}
		if o.err != nil || len(o.value.Messages) == 0 {
			return nil, o.err
		}
		messages := make([]jsclient.Message, len(o.value.Messages))
		for i, m := range o.value.Messages {
			messages[i] = m.Found
		}
		return forward.NewBatch(p.request.Batch.number(), o.value.Kind, o.value.Gen, messages), nil
	}
}

// settle ends the lease. Messages without a result return to the group, and count no failure.
func (f *forwarder) settle(b *forward.Batch) {
	g, now := f.group, time.Now()
	g.coord.mu.Lock()
	defer g.coord.unlock()
	buf := g.buffer(b.Kind)
	if f.ctx.Err() != nil || buf.Gen() != b.Gen {
		return
	}
	g.settling.destination = b.Destination
	defer func() { g.settling.destination = "" }()
	report := domain.Settlement{Group: g.ref, Kind: domain.Live, Begin: now, Entries: len(b.Messages), Forwarded: true}
	for i, m := range b.Messages {
		switch result := b.Results[i]; result {
		case forward.Undelivered:
		case forward.Undeliverable:
			buf.Fail(b.ID, m.Seq, now.UnixMilli(), b.Reasons[i])
		default:
			buf.SettleAs(b.ID, m.Seq, result.Outcome())
			report.Settled++
		}
	}
	g.coord.node.routed.Count(b, &f.status, now)
	report.Failed = report.Entries - report.Settled
	g.coord.node.Targets.Forwarded(report)
	buf.ReturnBatch(b.ID)
	copies, _ := b.Copies()
	g.gate.refund(len(b.Messages) - copies)
	g.coord.lastUsed = now
	g.coord.recordChange(buf)
	g.serve()
	f.afterBatch(buf, report.Settled, now)
}

// recordResult records the outcome of an attempt. Tenants see only errors that were written for them.
func (f *forwarder) recordResult(b *forward.Batch, err error) {
	c, now := f.group.coord, time.Now()
	c.mu.Lock()
	defer c.unlock()
	switch {
	case b == nil:
	case b.Refusal != nil:
		err = b.Refusal
	case slices.Contains(b.Results, forward.Delivered), slices.Contains(b.Results, forward.Redirected):
		f.refused, f.sheddable = false, nil
	}
	switch {
	case b == nil: // the target was not tried
	case err != nil, b.TargetMissing && slices.Contains(b.Results, forward.Undeliverable):
		f.failures.add(now)
	default:
		f.failures = failureRun{}
	}
	if err == nil || f.ctx.Err() != nil {
		f.status.FailingSince = time.Time{}
		return
	}
	c.node.routed.FailedAttempts.Add(1)
	c.store.LimitedLog.Warn(f.ctx, "failed to deliver to a target queue; retrying", slog.String("group", string(f.group.ref.Group)), store.ErrAttr(err))
	reason := "the target queue is temporarily unavailable"
	if own, ok := errors.AsType[*errcode.Error](err); ok && own.Message != "" {
		reason = own.Message
	}
	f.recordFailure(reason, now)
}

// recordFailure records a failed attempt in the target's status. The caller holds Coordinator.mu.
func (f *forwarder) recordFailure(reason string, now time.Time) {
	if f.status.LastError, f.status.LastErrorAt = reason, now; f.status.FailingSince.IsZero() {
		f.status.FailingSince = now
	}
}

// A project may have tens of thousands of forwarders, so each keeps little more than its next batch.

// forwardLoad is how busy a forwarder is. Coordinator.mu guards it.
type forwardLoad struct {
	since         time.Time
	messages      int       // settled since then
	lowOnMemoryAt time.Time // when the read-ahead budget was last too small for a full read
}

// lowOnMemory reports whether the forwarder reads no more than it leases.
func (l *forwardLoad) lowOnMemory() bool { return time.Since(l.lowOnMemoryAt) < feedTick }

// wantsFeed reports whether a durable consumer is worth its memory on all nodes. The caller holds Coordinator.mu.
func (f *forwarder) wantsFeed(now time.Time) bool {
	return f.group.feed != nil || !f.load.lowOnMemory() && f.load.messages >= messagesPerRead && now.Sub(f.load.since) < 2*feedTick
}

// afterBatch frees what the forwarder does not need for its next batch. The caller holds Coordinator.mu.
func (f *forwarder) afterBatch(buf *readBuffer, settled int, now time.Time) {
	if now.Sub(f.load.since) > feedTick {
		f.load.since, f.load.messages = now, 0
	}
	f.load.messages += settled
	buf.ForgetBatches()
	if f.group.budget() < 2*min(messagesPerRead*(buf.cache.meanSize+bodyOverhead), domain.MaxMessageSize) {
		f.load.lowOnMemoryAt = now
		f.group.dropFeed()
	}
	// Reading evicted messages in sequence is cheaper than reading each. A group state that tracks more has searched behind a blocked key.
	if !buf.ahead.running && buf.Tracked()-buf.Pinned() > len(buf.cache.bodies) && buf.Tracked() <= 2*messagesPerRead {
		buf.shed(len(buf.cache.bodies))
	}
	buf.Compact()
	if len(buf.cache.bodies) == 0 {
		buf.dropBodies() // which frees their map
	}
	f.group.chargeState()
}

// slowsTargets does not wait for the node to throttle a project that is an obvious cause of pressure: copies fill memory fast.
func (m *Manager) slowsTargets() bool {
	obvious := m.Store.Memory.UnderPressure() && m.Store.Memory.Held(tenancy.MemoryStorage) > m.Store.Memory.Pool(tenancy.MemoryStorage)/8
	return obvious || m.Store.Memory.Throttled() || m.Store.Host.Capacity.MemoryPressure()
}

// pace slows a throttled project's forwarders down, because every copy keeps a deduplication ID in the memory of its replicas.
// They never stop. The caller holds a slot of the project, so that the project's other forwarders wait too.
func (f *forwarder) pace(b *forward.Batch) {
	m := f.group.coord.manager
	if b == nil || !m.slowsTargets() {
		return
	}
	copies, bytes := b.Copies()
	wait := m.Store.Memory.Pace(max(copies, bytes*forwardBatch/domain.MaxMessageSize))
	b.Messages = nil
	f.pause(wait, nil)
}
