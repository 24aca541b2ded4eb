package push

import (
	"cmp"
	"time"

	"dms/mapping/dms"
)

// DefaultRetry is the backoff of a REST target whose group has no policy for retries.
var DefaultRetry = dms.Backoff{Min: dms.MinRetryDelay, Max: 10 * time.Minute}

// Attempt is a request that has ended.
type Attempt struct {
	Message    Message
	Failures   int  // of the message, before this attempt
	Probe      bool // the breaker was open when the request began
	Class      dms.PushClass
	RetryAfter time.Duration
}

// Action is what happens to a message after an attempt.
type Action uint8

const (
	Acknowledge Action = iota
	Retry              // and count a failure
	Release            // retry without counting
	DeadLetter
)

// Rules say how a target retries.
type Rules struct {
	Endpoint dms.Endpoint
	Policy   dms.Backoff // of the group; unless it is zero, it replaces the endpoint's delays
}

// Decide records an attempt in the breaker, and returns what happens to its message and after which delay. random is from 0 to 1.
func (r Rules) Decide(b *Breaker, now time.Time, a Attempt, random float64) (Action, time.Duration) {
	counts, failures := b.record(now, a), a.Failures+1
	var requested time.Duration
	if bounds := cmp.Or(r.Policy, DefaultRetry); a.RetryAfter > 0 {
		requested = min(max(a.RetryAfter, bounds.Min), bounds.Max)
	}
	switch {
	case a.Class == dms.PushDelivered:
		return Acknowledge, 0
	case !counts && a.Class == dms.PushFailed: // the breaker's pause stays short, so the message backs off
		return Release, cmp.Or(requested, r.backoff(failures, random))
	case !counts:
		return Release, requested
	case a.Class == dms.PushRejected || failures >= r.Endpoint.MaxAttempts():
		return DeadLetter, 0
	}
	return Retry, cmp.Or(requested, r.backoff(failures, random))
}

func (r Rules) backoff(failures int, random float64) time.Duration {
	if r.Policy != (dms.Backoff{}) {
		return r.Policy.Delay(failures, random)
	}
	return r.Endpoint.RetryDelay(failures)
}
