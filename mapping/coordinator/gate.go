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

func (t *gate) configure(p domain.DeliveryPolicy, now time.Time) {
	t.reached = ""
	t.change(p, t.defaultRate, now)
}

// setDefaultRate sets the rate that applies while the policy has none.
func (t *gate) setDefaultRate(rate float64, now time.Time) { t.change(t.policy, rate, now) }

// change keeps the tokens of a running bucket. A new bucket has no burst, but it has the one token that the time since the last lease
// has earned. Otherwise a rare short poll, which always meets a new coordinator, would never get a message.
func (t *gate) change(p domain.DeliveryPolicy, defaultRate float64, now time.Time) {
	running := t.rate() > 0
	t.fill(now)
	t.policy, t.defaultRate = p, defaultRate
	if !running {
		t.tokens = min(max(t.rate()*now.Add(-ClocksApart).Sub(t.spentAt).Seconds(), 0), 1)
	}
	t.tokens = min(t.tokens, t.capacity())
}

func (t *gate) rate() float64     { return cmp.Or(t.policy.Rate, t.defaultRate) }
func (t *gate) capacity() float64 { return max(t.rate(), 1) }

func (t *gate) fill(now time.Time) {
	if now.After(t.filledAt) {
		t.tokens, t.filledAt = min(t.tokens+t.rate()*now.Sub(t.filledAt).Seconds(), t.capacity()), now
	}
}

// allowance returns how many messages may be leased. If only a token is missing, wake is when there will be one.
func (t *gate) allowance(now time.Time, inFlight int) (n int, wake time.Time) {
	n = math.MaxInt32
	if t.policy.MaxInFlight > 0 {
		n = max(t.policy.MaxInFlight-inFlight, 0)
	}
	switch {
	case t.policy.Paused:
		return 0, wake
	case n == 0 || t.rate() == 0:
		return n, wake
	}
	if t.fill(now); t.tokens < 1 {
		wake = now.Add(time.Duration((1-t.tokens)/t.rate()*float64(time.Second)) + time.Microsecond) // which covers rounding
	}
	return min(n, int(t.tokens)), wake
}

// take accounts for a lease of n allowed messages, after which inFlight are in flight.
func (t *gate) take(n int, now time.Time, inFlight int) {
	if t.rate() > 0 {
		t.fill(now)
		t.tokens, t.spentAt = t.tokens-float64(n), now
	}
	if limit := t.limit(now, inFlight); limit != "" {
		t.reached, t.reachedAt = limit, now
	}
}

// refund returns the tokens of leased messages that were not delivered.
func (t *gate) refund(n int) { t.tokens = min(t.tokens+float64(n), t.capacity()) }

// limit returns the limit that allows no lease now, if there is one. A pause is not a limit.
func (t *gate) limit(now time.Time, inFlight int) domain.Throttle {
	switch n, wake := t.allowance(now, inFlight); {
	case n > 0 || t.policy.Paused:
		return ""
	case wake.IsZero():
		return domain.ThrottledInFlight
	}
	return domain.ThrottledByRate
}

// throttle returns the limit that is reached now or was reached recently.
func (t *gate) throttle(now time.Time, inFlight int) domain.Throttle {
	if limit := t.limit(now, inFlight); limit != "" || now.Sub(t.reachedAt) >= throttledFor {
		return limit
	}
	return t.reached
}

// isSlow reports whether the wait for a token can last longer than a takeover.
func (t *gate) isSlow() bool { return 0 < t.rate() && t.rate() < 10 }
