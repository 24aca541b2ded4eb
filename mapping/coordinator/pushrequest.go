package coordinator

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
	"dms/mapping/push"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// ownFailurePause is how long a request that cannot be prepared keeps its lease, so that the dispatcher does not run through the backlog.
const ownFailurePause = time.Second

// errUnconvertible is the permanent failure to build a request.
var errUnconvertible = errors.New(forward.ReasonFormat)

// pushRequest is one attempt to deliver a message to an HTTP target. The dispatcher fills it in, and then its own goroutine owns it.
type pushRequest struct {
	*pusher
	slot      *push.Slot
	began     time.Time
	url       string // empty until the request is prepared; Coordinator.mu guards it
	batch     uint64
	granted   <-chan response[LeasedBatch] // nil once it has been read
	journaled bool                         // the grant waits for the journal
	grant     LeasedBatch
}

// awaitGrant reports whether the poll has got a message. Its errors are logged where they arise, and the dispatcher polls again.
func (r *pushRequest) awaitGrant() bool {
	if r.granted != nil {
		select {
		case got := <-r.granted:
			if r.granted = nil; got.err == nil {
				r.grant = got.value
			}
		case <-r.ctx.Done():
		}
	}
	return len(r.grant.Messages) > 0
}

// run sends the request and ends the lease.
func (r *pushRequest) run() {
	settle := r.sendInSlot()

	g := r.group
	g.coord.mu.Lock()
	defer g.coord.unlock()
	now := time.Now()
	r.requests = slices.DeleteFunc(r.requests, func(other *pushRequest) bool { return other == r })
	r.recentLatency = max(now.Sub(r.began), r.recentLatency*7/8)
	signal(r.arrived)
	if len(r.grant.Messages) == 0 || r.ctx.Err() != nil {
		return
	}
	buf := g.buffer(r.grant.Kind)
	switch {
	case buf.Gen() != r.grant.Gen:
		return
	case settle == nil:
		buf.ReturnBatch(r.batch)
		g.gate.refund(1)
	default:
		settle(buf, now)
	}
	g.coord.lastUsed = now
	g.coord.recordChange(buf)
	g.serve()
	if len(r.requests) == 0 || r.settled >= forwardBatch {
		r.afterBatch(buf, r.settled, now)
		r.settled = 0
	}
}

// sendInSlot is send once the lease allows it. It releases the slot.
func (r *pushRequest) sendInSlot() (settle func(*readBuffer, time.Time)) {
	defer r.slot.Release()
	if r.awaitGrant() && r.awaitOrder() {
		return r.send()
	}
	return nil
}

// awaitOrder makes a FIFO request wait until the journal has its lease, and with it the settlement of its key's previous message.
// Otherwise a successor could repeat that message after this one.
func (r *pushRequest) awaitOrder() bool {
	if r.journaled || r.group.coord.Queue.Mode != domain.FIFO {
		return true
	}
	_, err := r.group.coord.journaledRetained(r.ctx, false)
	return err == nil
}

// send returns the function that settles the message under Coordinator.mu, or nil if it has sent no request.
func (r *pushRequest) send() (settle func(*readBuffer, time.Time)) {
	c, m := r.group.coord, r.grant.Messages[0]
	var t *pushTarget
	var breaker *push.Breaker
	var hasWork bool
	var attempt push.Attempt
	var failures int
	c.locked(func() {
		t, breaker, hasWork = r.current, r.breaker, r.hasWork() // read after the lease, so that no message meets a replaced target
		attempt = push.Attempt{Message: push.Message{Kind: r.grant.Kind, Gen: r.grant.Gen, Seq: m.Seq}, Failures: m.Failures, Began: r.began}
		attempt.Retry, _ = r.group.buffer(r.grant.Kind).RetryState(m.Seq)
		failures = breaker.Failures(attempt.Message, m.Failures)
		r.url = t.URL
	})
	if !hasWork {
		return nil
	}
	endpoint, req, err := c.manager.renderRequest(r.ctx, t, r.grant.Kind, m.Found)
	switch {
	case errors.Is(err, errUnconvertible):
		return func(buf *readBuffer, now time.Time) {
			buf.GiveUp(r.batch, m.Seq, forward.ReasonFormat)
			r.status.LastError, r.status.LastErrorAt = forward.ReasonFormat, now
			r.group.gate.refund(1)
		}
	case err != nil && r.ctx.Err() == nil:
		r.recordOwnFailure(err)
		tick.Sleep(r.ctx, ownFailurePause)
		return nil
	case err != nil, time.Until(time.UnixMilli(r.grant.Deadline)) < t.Timeout: // the request must not outlast its lease
		return nil
	}
	if req.URL, req.Timeout, req.KeepResponse = t.URL, t.Timeout, true; t.secret != nil {
		req.ID, req.Secret = string(forward.CopyID(r.group.ref.Group, r.grant.Gen, r.grant.Kind, m.Found, "")), t.secret
		req.Header["Dms-Attempt"] = strconv.Itoa(failures + 1)
	}
	if t.authorization != "" {
		req.Header["Authorization"] = string(t.authorization)
	}
	if trace := schema.TraceOf(m.Found); trace != "" {
		req.Header[schema.HeaderTrace] = trace
	}

	size := int64(len(req.Body))
	r.slot.Resize(size)
	c.store.Memory.Add(tenancy.MemoryGroups, requestCost+size)
	defer c.store.Memory.Add(tenancy.MemoryGroups, -requestCost-size)
	result := c.node.Targets.Pushing.Pusher.Push(r.ctx, req)
	c.node.pushed.Add(1)
	attempt.Status, attempt.Class, attempt.RetryAfter = result.Status, endpoint.Classify(result), result.RetryAfter
	return func(buf *readBuffer, now time.Time) {
		if breaker != r.breaker && attempt.Class != domain.PushDelivered { // the failure belongs to the previous URL or secret
			c.node.pushFailures.Add(1)
			buf.ReturnBatch(r.batch)
			return
		}
		action, delay := push.Rules{Endpoint: endpoint, Policy: r.current.routing.Delivery.Retry}.Decide(breaker, now, attempt, rand.Float64())
		action.Apply(buf.State, r.batch, m.Seq, now.Add(delay), result.Reason)
		r.record(action, result, now)
		if action != push.Acknowledge {
			r.response = newLastResponse(req, result, now)
			if !breaker.IsBad(attempt.Message) {
				r.failures.add(now)
			}
		}
	}
}

// record updates the target's status and the node's metrics. The caller holds Coordinator.mu.
func (r *pushRequest) record(action push.Action, result domain.PushResult, now time.Time) {
	n := r.group.coord.node
	report := domain.Settlement{Group: r.group.ref, Kind: domain.Live, Begin: now, Entries: 1, Forwarded: true}
	r.status.LastStatus, r.status.Probing = result.Status, r.breaker.Probing()
	if action == push.Acknowledge {
		r.settled++
		report.Settled, r.status.LastSuccess, r.status.FailingSince, r.failures = 1, now, time.Time{}, failureRun{}
		n.routed.Add(forward.Delivered, 1, &r.status)
	} else {
		report.Failed = 1
		n.pushFailures.Add(1)
		r.recordFailure(result.Reason, now)
	}
	n.Targets.Forwarded(report)
}

// countOutcome counts the outcomes that do not arise from a request. The caller holds Coordinator.mu.
func (p *pusher) countOutcome(run groupstate.Run, o domain.Outcome) {
	switch totals, n := &p.group.coord.node.routed, int64(run[1]-run[0]+1); o {
	case domain.OutcomeFiltered:
		totals.Add(forward.Filtered, n, &p.status)
	case domain.OutcomeDeadLettered:
		totals.Add(forward.Undeliverable, n, &p.status)
	}
}

// renderRequest builds the headers and body for a message. The subscriptions of a project share a part of the cores for signing.
func (m *Manager) renderRequest(ctx context.Context, t *pushTarget, kind domain.Kind, msg jsclient.Message) (e domain.Endpoint, req domain.PushRequest, err error) {
	if e, err = t.endpoint(); err != nil {
		return nil, req, err
	}
	if t.routing.Target.IsSubscription() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, pushLeaseMargin)
		defer cancel()
		if err := m.rendering.Acquire(ctx, 1); err != nil {
			return nil, req, err
		}
		defer m.rendering.Release(1)
	}
	req, err = e.Request(ctx, forward.Published(msg, kind))
	if err != nil && ctx.Err() == nil && !store.Has(err, errcode.Unavailable) {
		err = errUnconvertible
	}
	if req.Header == nil {
		req.Header = make(map[string]string)
	}
	return e, req, err
}

// redirect stores the dead letter of an HTTP subscription in the queue of its redrive policy. It returns false if the group has to keep
// the dead letter. The caller does not hold Coordinator.mu.
func (g *servedGroup) redirect(ctx context.Context, kind domain.Kind, l schema.DeadLetter, m jsclient.Message) (stored bool, err error) {
	var t *pushTarget
	var p *pusher
	g.coord.locked(func() {
		p = g.pusher()
		if p != nil {
			t = p.current
		}
	})
	if t == nil {
		return false, nil
	}
	var to domain.QueueID
	if t.routing.Target.Forwards() {
		if to, err = p.storeRedirected(ctx, t, kind, l, m); err != nil {
			return false, err
		}
	}
	g.coord.mu.Lock()
	defer g.coord.unlock()
	p.deadLetterQueue = to
	return to != "", nil
}

func (p *pusher) storeRedirected(ctx context.Context, t *pushTarget, kind domain.Kind, l schema.DeadLetter, m jsclient.Message) (domain.QueueID, error) {
	endpoint, req, err := p.group.coord.manager.renderRequest(ctx, t, kind, m)
	if errors.Is(err, errUnconvertible) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	letter, err := endpoint.DeadLetter(req)
	if err != nil {
		return "", nil // it is permanent, and the group can keep the original
	}
	return p.target.Redirect(ctx, kind, m, l, t.routing.Target, letter.Payload)
}
