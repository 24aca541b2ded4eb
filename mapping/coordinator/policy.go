package coordinator

import (
	"math/rand/v2"
	"time"

	"dms/mapping/domain"
)

// A group's delivery policy covers its live and redriven messages together. The caller of every method here holds Coordinator.mu.

// minTokenWait keeps a high rate from waking the group for each message.
const minTokenWait = 10 * time.Millisecond

// applyPolicy follows a change of the route. The journal must have been replayed.
func (g *servedGroup) applyPolicy(p domain.DeliveryPolicy) {
	for _, buf := range g.buffers {
		if at := time.UnixMilli(buf.Paced()); buf.Paced() > 0 && at.After(g.gate.spentAt) {
			g.gate.spentAt = at
		}
	}
	g.gate.configure(p, time.Now())
	for _, buf := range g.buffers {
		g.applyBackoff(buf)
	}
}

// applyBackoff has a group state delay the messages that time out.
func (g *servedGroup) applyBackoff(buf *readBuffer) {
	if buf.SetBackoff(nil); buf.backsOff() {
		buf.SetBackoff(func(failures int) int64 { return g.gate.policy.Retry.Delay(failures, rand.Float64()).Milliseconds() })
	}
}

// backsOff reports whether the policy delays the group state's failures. A forwarder applies the policy's delays itself.
func (buf *readBuffer) backsOff() bool {
	return buf.kind != domain.Dead && buf.group.gate.policy.Retry != domain.Backoff{} && buf.group.route.Load().Target == nil
}

// retryAt returns when a message that a client fails is deliverable again. A positive delay replaces the backoff.
func (buf *readBuffer) retryAt(seq uint64, now time.Time, delay time.Duration, random float64) int64 {
	if delay <= 0 && buf.backsOff() {
		delay = buf.group.gate.policy.Retry.Delay(buf.FailuresOf(seq)+1, random)
	}
	return now.Add(delay).UnixMilli()
}

func (g *servedGroup) inFlight() (n int) {
	for _, kind := range [...]domain.Kind{domain.Live, domain.Redriven} {
		if buf := g.buffers[kind]; buf != nil {
			n += buf.Out()
		}
	}
	return n
}

func (g *servedGroup) paused() bool { return g.route.Load().paused() }

// paused reports whether the policy pauses the group. It needs no lock, and accepts nil.
func (r *route) paused() bool { return r != nil && r.Delivery.Paused }

// allowance returns how many messages the policy lets the group lease. If only a token is missing, wake is when to try again.
func (g *servedGroup) allowance(now time.Time) (n int, wake time.Time) {
	if n, wake = g.gate.allowance(now, g.inFlight()); !wake.IsZero() && wake.Sub(now) < minTokenWait {
		wake = now.Add(minTokenWait)
	}
	return n, wake
}

// underPolicy reports whether the delivery policy applies to the poll. It does not to polls of dead letters, or to jobs that move messages.
func (p *poll) underPolicy() bool { return p.request.Kind == domain.Live && !p.request.IgnorePolicy }

// batchLimit returns how many messages a poll may get. It is 0 while the policy holds the poll back.
func (g *servedGroup) batchLimit(p *poll, now time.Time) int {
	if !p.underPolicy() {
		return p.request.limit()
	}
	n, _ := g.allowance(now)
	return min(n, p.request.limit())
}

// chargeLease accounts for a new lease of n messages, and reports whether a successor must count it.
func (g *servedGroup) chargeLease(buf *readBuffer, p *poll, n int, now time.Time) (needsJournal bool) {
	if !p.underPolicy() {
		return false
	}
	if g.gate.take(n, now, g.inFlight()); g.gate.rate() > 0 {
		buf.RecordPaced(now.UnixMilli())
	}
	return g.gate.policy.MaxInFlight > 0 || g.gate.isSlow()
}

// throttle returns the limit that holds the group's messages back, if it has any that are ready.
func (g *servedGroup) throttle() domain.Throttle { return g.gate.throttle(time.Now(), g.inFlight()) }

// throttledGroups returns nil if no group is throttled.
func (c *Coordinator) throttledGroups() (all map[domain.GroupID]domain.Throttle) {
	for id, g := range c.groups {
		if limit := g.throttle(); limit != "" {
			if all == nil {
				all = make(map[domain.GroupID]domain.Throttle)
			}
			all[id] = limit
		}
	}
	return all
}

// tokenWait returns how long a forwarder must wait for the policy's rate. Unlike the others, it takes Coordinator.mu.
func (f *forwarder) tokenWait() time.Duration {
	f.group.coord.mu.Lock()
	defer f.group.coord.unlock()
	now := time.Now()
	if _, wake := f.group.allowance(now); !wake.IsZero() {
		return wake.Sub(now)
	}
	return 0
}

// retryPause returns the pause after consecutive failures to store in a target queue. It needs no lock.
func (f *forwarder) retryPause(failures int, fallback time.Duration) time.Duration {
	if b := f.group.route.Load().Delivery.Retry; b != (domain.Backoff{}) {
		return b.Delay(failures, rand.Float64())
	}
	return fallback
}
