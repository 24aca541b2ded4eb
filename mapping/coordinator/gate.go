package coordinator

import (
	"cmp"
	"math"
	"time"

	"dms/mapping/domain"
)

// throttledFor is how long a group counts as throttled after a lease has reached a limit.
const throttledFor = 5 * time.Second

// gate enforces a group's delivery policy, with a token bucket for the rate. It never reads a clock. Its zero value allows everything.
type gate struct {
	policy      domain.DeliveryPolicy
	defaultRate float64

	tokens   float64
	filledAt time.Time
	spentAt  time.Time // the latest lease under a rate, also of earlier coordinators

	reached   domain.Throttle // the limit that a lease reached at reachedAt
	reachedAt time.Time
}

func (g *gate) configure(p domain.DeliveryPolicy, now time.Time) {
	g.reached = ""
	g.change(p, g.defaultRate, now)
}

// setDefaultRate sets the rate that applies while the policy has none.
func (g *gate) setDefaultRate(rate float64, now time.Time) { g.change(g.policy, rate, now) }

// change keeps the tokens of a running bucket. A new bucket has no burst, but it has the one token that the time since the last lease
// has earned. Otherwise a rare short poll, which always meets a new coordinator, would never get a message.
func (g *gate) change(p domain.DeliveryPolicy, defaultRate float64, now time.Time) {
	running := g.rate() > 0
	g.fill(now)
	g.policy, g.defaultRate = p, defaultRate
	if !running {
		g.tokens = min(max(g.rate()*now.Add(-ClocksApart).Sub(g.spentAt).Seconds(), 0), 1)
	}
	g.tokens = min(g.tokens, g.capacity())
}

func (g *gate) rate() float64     { return cmp.Or(g.policy.Rate, g.defaultRate) }
func (g *gate) capacity() float64 { return max(g.rate(), 1) }

func (g *gate) fill(now time.Time) {
	if now.After(g.filledAt) {
		g.tokens, g.filledAt = min(g.tokens+g.rate()*now.Sub(g.filledAt).Seconds(), g.capacity()), now
	}
}

// allowance returns how many messages may be leased. If only a token is missing, wake is when there will be one.
func (g *gate) allowance(now time.Time, inFlight int) (n int, wake time.Time) {
	n = math.MaxInt32
	if g.policy.MaxInFlight > 0 {
		n = max(g.policy.MaxInFlight-inFlight, 0)
	}
	switch {
	case g.policy.Paused:
		return 0, wake
	case n == 0 || g.rate() == 0:
		return n, wake
	}
	if g.fill(now); g.tokens < 1 {
		wake = now.Add(time.Duration((1-g.tokens)/g.rate()*float64(time.Second)) + time.Microsecond) // which covers rounding
	}
	return min(n, int(g.tokens)), wake
}

// take accounts for a lease of n allowed messages, after which inFlight are in flight.
func (g *gate) take(n int, now time.Time, inFlight int) {
	if g.rate() > 0 {
		g.fill(now)
		g.tokens, g.spentAt = g.tokens-float64(n), now
	}
	if limit := g.limit(now, inFlight); limit != "" {
		g.reached, g.reachedAt = limit, now
	}
}

// refund returns the tokens of leased messages that were not delivered.
func (g *gate) refund(n int) { g.tokens = min(g.tokens+float64(n), g.capacity()) }

// limit returns the limit that allows no lease now, if there is one. A pause is not a limit.
func (g *gate) limit(now time.Time, inFlight int) domain.Throttle {
	switch n, wake := g.allowance(now, inFlight); {
	case n > 0 || g.policy.Paused:
		return ""
	case wake.IsZero():
		return domain.ThrottledInFlight
	}
	return domain.ThrottledByRate
}

// throttle returns the limit that is reached now or was reached recently.
func (g *gate) throttle(now time.Time, inFlight int) domain.Throttle {
	if limit := g.limit(now, inFlight); limit != "" || now.Sub(g.reachedAt) >= throttledFor {
		return limit
	}
	return g.reached
}

// isSlow reports whether the wait for a token can last longer than a takeover.
func (g *gate) isSlow() bool { return 0 < g.rate() && g.rate() < 10 }
