package coordinator

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/push"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A group with an HTTP target has a dispatcher, which leases one message at a time, and a goroutine for each request.

const (
	// pushLeaseMargin is how much longer than its request's timeout a lease lasts. It covers the journal write and rendering.
	pushLeaseMargin = 5 * time.Second
	// The dispatcher is woken by events. These bound its pauses, so that it neither spins nor depends on any one event.
	minPushPause, maxPushPause = 5 * time.Millisecond, 5 * time.Second
	// requestCost estimates the bytes of a request's goroutines, connection and TLS buffers.
	requestCost = 64 << 10
)

// pusher is the forwarder of a group with an HTTP target. Coordinator.mu guards its fields, except share.
type pusher struct {
	*forwarder
	current       *pushTarget
	breaker       *push.Breaker  // replaced when the URL or a secret changes
	requests      []*pushRequest // those that have a lease, oldest first
	leasing       bool           // the dispatcher is about to add one
	recentLatency time.Duration  // the longest duration of the latest requests
	settled       int            // since the last afterBatch
	response      *lastResponse
	share         push.Share
	// stored is of the last successful journal write, and writing of the last one that has begun.
	stored, writing reservation
	// deadLetterQueue has the latest dead letter of a subscription. It is empty if the group has kept that.
	deadLetterQueue domain.QueueID
}

// pushTarget is one revision of an HTTP target. It is immutable.
type pushTarget struct {
	domain.HTTPTarget // with its defaults
	routing           domain.Routing
	secret            []byte
	authorization     domain.TargetSecret
	endpoint          func() (domain.Endpoint, error) // compiles at the first call, which must not hold Coordinator.mu
}

// pusher returns nil unless the group has an HTTP target. The caller holds Coordinator.mu.
func (g *servedGroup) pusher() *pusher {
	if g.forwarder == nil {
		return nil
	}
	return g.forwarder.http
}

// configure applies the group's current route. topic is the Queue.SQS of its queue. The caller holds Coordinator.mu.
func (p *pusher) configure(topic map[string]string) {
	config, r := p.group.coord.node.Targets.Pushing, p.group.route.Load().Routing
	t := &pushTarget{HTTPTarget: r.EffectiveHTTP(), routing: r, secret: config.Secrets.Open(p.group.ref.Project, r.Target.HTTP.Sealed)}
	t.endpoint = sync.OnceValues(func() (domain.Endpoint, error) { return config.Endpoint(p.group.ref, r, topic) })
	t.authorization, p.status.NeedsAuthorization = config.Secrets.OpenAuthorization(p.group.ref.Project, r.Target.HTTP)
	if old := p.current; old == nil || old.URL != t.URL || !bytes.Equal(old.secret, t.secret) || old.authorization != t.authorization {
		p.breaker, p.status.Probing, p.failures = new(push.Breaker), false, failureRun{}
		if old != nil {
			p.retryNow()
		}
	}
	p.current, p.status.NeedsSecret = t, t.secret == nil && !r.Target.IsSubscription()
}

// retryNow ends the retry delays, which the previous URL or secret has caused. The caller holds Coordinator.mu.
func (p *pusher) retryNow() {
	for _, buf := range p.buffers() {
		buf.RetryNow(time.Now().UnixMilli())
		p.group.coord.recordChange(buf)
	}
}

// concurrent counts the running requests to the current URL. The caller holds Coordinator.mu.
func (p *pusher) concurrent() (n int) {
	for _, r := range p.requests {
		if r.url == "" || r.url == p.current.URL {
			n++
		}
	}
	return n
}

// run starts requests until no work is left.
func (p *pusher) run() {
	idle := tick.NewBackoff(2*jsclient.FirstPause, maxPushPause)
	for p.continues() {
		started, wake := p.dispatch()
		if started {
			idle.Reset()
			continue
		}
		if !p.continues() {
			return
		}
		pause := idle.Next()
		if !wake.IsZero() {
			pause = min(pause, time.Until(wake))
		}
		p.pause(max(pause, minPushPause), p.arrived)
	}
}

// dispatch starts a request if it can. Otherwise wake is when time alone may change that, or zero.
func (p *pusher) dispatch() (started bool, wake time.Time) {
	c := p.group.coord
	var t *pushTarget
	c.locked(func() { t = p.current })
	endpoint, err := t.endpoint()
	if err != nil {
		p.recordOwnFailure(err)
		return false, wake
	}

	var admitted, probe bool
	var size int64
	c.locked(func() {
		admitted, wake = p.admits(endpoint)
		size, probe = int64(p.group.buffer(domain.Live).cache.meanSize), p.breaker.Throttled()
	})
	if !admitted {
		return false, wake
	}
	if err := p.target.CheckSource(p.ctx); err != nil {
		p.recordOwnFailure(err)
		return false, wake
	}
	r := &pushRequest{pusher: p, slot: c.node.pushSlots.Acquire(p.ctx, &c.manager.pushShare, &p.share, size, probe)}
	if r.slot == nil {
		return false, wake
	}
	defer func() {
		if !started {
			r.slot.Release()
		}
	}()
	leased := r.lease(endpoint)

	c.mu.Lock()
	defer c.unlock()
	if p.leasing = false; !leased {
		return false, p.nextChange(wake)
	}
	r.began, p.requests = time.Now(), append(p.requests, r)
	go c.try(r.run) // spawn would drop it, and so the slot, in a project that is closing; it ends with p.ctx
	return true, wake
}

// admits reports whether a handover, a freeze, the breaker, the concurrency, the project's memory and the delivery policy allow
// another request. wake is when time alone may allow more, or zero. The caller holds Coordinator.mu.
func (p *pusher) admits(endpoint domain.Endpoint) (ok bool, wake time.Time) {
	now, running := time.Now(), p.concurrent()
	if p.isDraining() || !p.group.coord.manager.mayPush() {
		return false, now.Add(shortDrain)
	}
	if ok, wake = p.breaker.Admit(now, running); !ok || running >= p.current.routing.Concurrency() {
		return false, wake
	}
	if n := int64(len(p.requests)); n > 0 && n*requestCost >= p.group.coord.store.Memory.Free(tenancy.MemoryGroups) {
		return false, wake
	}
	p.group.gate.setDefaultRate(endpoint.Rate(), now)
	if n, tokenAt := p.group.allowance(now); n == 0 {
		return false, tokenAt
	}
	return p.hasWork(), wake
}

// next returns the message that the breaker chooses, if it is in this group state. The caller holds Coordinator.mu.
func (p *pusher) next(buf *readBuffer, now time.Time) []uint64 {
	return p.breaker.Next(now, func(kind domain.Kind) *groupstate.State { return p.group.buffer(kind).State }, buf.kind, p.concurrent())
}

// nextChange returns when the next delay or lease ends, or next if that is earlier and not zero. It also has a running read wake the
// dispatcher. The caller holds Coordinator.mu.
func (p *pusher) nextChange(next time.Time) time.Time {
	for _, buf := range p.buffers() {
		if buf.ahead.running && len(buf.ahead.whenIdle) == 0 {
			buf.ahead.whenIdle = append(buf.ahead.whenIdle, func() { signal(p.arrived) })
		}
		if at := time.UnixMilli(buf.Wakes()); buf.Wakes() > 0 && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}

// lease reports whether a short poll has got a message. It does not wait for the journal if it can avoid that, so that the leases of
// concurrent requests share one write.
func (r *pushRequest) lease(endpoint domain.Endpoint) bool {
	return r.startLease(endpoint) && (r.journaled || r.awaitGrant())
}

// startLease starts the poll, unless the request is no longer admitted.
func (r *pushRequest) startLease(endpoint domain.Endpoint) bool {
	g := r.group
	g.coord.mu.Lock()
	defer g.coord.unlock()
	if admitted, _ := r.admits(endpoint); !admitted { // which may have changed during the wait for the slot
		return false
	}
	r.leasing = true
	poll, responses := r.startPoll(1, r.current.Timeout+pushLeaseMargin)
	r.batch, r.granted = poll.request.Batch.number(), responses
	r.journaled = len(responses) == 0 && !slices.Contains(g.polls[domain.Live], poll)
	return true
}

// recordOwnFailure records a failure that is not the endpoint's, and so counts no attempt.
func (p *pusher) recordOwnFailure(err error) {
	c := p.group.coord
	c.store.LimitedLog.Warn(p.ctx, "failed to prepare a request to an HTTP target; retrying", slog.String("group", string(p.group.ref.Group)), store.ErrAttr(err))
	c.mu.Lock()
	defer c.unlock()
	now := time.Now()
	p.failures.add(now)
	reason := "the request cannot be prepared at the moment"
	if denial, ok := errors.AsType[*errcode.Error](err); ok && denial.Code == errcode.AccessDenied {
		reason = denial.Message
	}
	p.recordFailure(reason, now)
}

// Before a planned handover or a graceful stop, the running requests to HTTP targets finish, so that no successor repeats them. The
// slowest endpoints stop getting new requests first. Faster ones are served until they are the slowest.

const (
	// drainCheckEvery is how often a drain checks the running requests.
	drainCheckEvery = 50 * time.Millisecond
	// shortDrain is the latency up to which all groups simply wait for the slowest.
	shortDrain = 500 * time.Millisecond
	// longestLease bounds a request.
	longestLease = domain.MaxTargetTimeout + pushLeaseMargin
)

// FinishPushRequests begins a graceful stop: it waits for the node's requests to HTTP targets. The node starts none afterwards.
func (n *Node) FinishPushRequests(ctx context.Context) {
	limit := func(latency time.Duration) { n.stoppingLimit.Store(&latency) }
	limit(0)
	drainRequests(ctx, n.AllCoordinators, limit)
}

// drainRequests waits for the requests of some coordinators. It calls limit with the latency below which an endpoint may still get
// requests. That limit is 0 before and after the call.
func drainRequests(ctx context.Context, coordinators func() []*Coordinator, limit func(time.Duration)) {
	ctx, cancel := context.WithTimeout(ctx, 2*longestLease)
	defer cancel()
	defer limit(0)
	lastStart := time.Now().Add(longestLease)
	if deadline, _ := ctx.Deadline(); deadline.Before(lastStart) {
		lastStart = deadline
	}
	for allowed := time.Duration(0); ; {
		var slowest time.Duration
		for _, c := range coordinators() {
			c.try(func() { c.locked(func() { slowest = max(slowest, c.slowestRequest()) }) })
		}
		if slowest == 0 && allowed == 0 { // so no request has started during the check
			return
		}
		if allowed = 0; slowest > shortDrain {
			allowed = max(min(slowest, time.Until(lastStart))/2, 0)
		}
		if limit(allowed); !tick.Sleep(ctx, drainCheckEvery) {
			return
		}
	}
}

// slowestRequest returns the highest latency of the endpoints that have a running request, or 0 if none has. The caller holds Coordinator.mu.
func (c *Coordinator) slowestRequest() (slowest time.Duration) {
	for _, g := range c.groups {
		if p := g.pusher(); p != nil && (p.leasing || len(p.requests) > 0) {
			slowest = max(slowest, p.latency(), time.Nanosecond)
		}
	}
	return slowest
}

// latency estimates how long another request would take. The caller holds Coordinator.mu.
func (p *pusher) latency() time.Duration {
	if len(p.requests) == 0 {
		return p.recentLatency
	}
	return max(p.recentLatency, time.Since(p.requests[0].began))
}

// isDraining reports whether a handover or a stop forbids new requests to this endpoint. The caller holds Coordinator.mu.
func (p *pusher) isDraining() bool {
	c := p.group.coord
	stopping := c.node.stoppingLimit.Load()
	return c.leaving || c.draining && p.latency() >= c.drainLimit || stopping != nil && p.latency() >= *stopping
}
