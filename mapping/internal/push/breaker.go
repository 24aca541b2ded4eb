package push

import (
	"time"

	"dms/mapping/dms"
)

const (
	// openAfter consecutive failures open a breaker, unless they all belong to one message. That message follows its own backoff.
	openAfter = 5

	// brokenAfter failed responses to an open breaker mean that the endpoint is at fault, not a run of bad messages.
	brokenAfter = 60

	firstProbePause   = time.Second
	longestProbePause = 30 * time.Second
	// countEvery is how often an unavailable or broken endpoint costs an attempt. If it never did, a message that makes the endpoint time out
	// would block its FIFO key forever.
	countEvery = 10 * time.Minute
)

// Breaker slows a group down to single probes while its endpoint fails. The zero value is closed.
type Breaker struct {
	failures int     // consecutive, up to openAfter
	first    Message // of those failures
	several  bool    // they involve another message too
	blamed   int     // failed responses that have counted since it opened, up to brokenAfter

	pause     time.Duration // after the latest unavailable probe
	nextProbe time.Time
	counted   time.Time // when the breaker opened, or last counted a failure
}

// Message identifies a message within its group.
type Message struct {
	Kind dms.Kind
	Seq  uint64
}

// Open reports whether requests are probes.
func (b *Breaker) Open() bool { return b.failures == openAfter && b.several }

// Admit reports whether another request may start. If only time is missing, wake is when it may.
func (b *Breaker) Admit(now time.Time, running, concurrency int) (ok bool, wake time.Time) {
	switch {
	case !b.Open():
		return running < concurrency, time.Time{}
	case running > 0:
		return false, time.Time{}
	case now.Before(b.nextProbe):
		return false, b.nextProbe
	}
	return true, time.Time{}
}

// record takes the result of a request, and reports whether a failure counts against its message.
func (b *Breaker) record(now time.Time, a Attempt) (counts bool) {
	switch {
	case a.Class == dms.PushDelivered || a.Class == dms.PushRejected:
		*b = Breaker{}
		return true
	case !b.Open():
		if b.failures == 0 {
			b.first = a.Message
		}
		b.failures, b.several = min(b.failures+1, openAfter), b.several || a.Message != b.first
		b.counted, counts = now, true
	case a.Class == dms.PushFailed && b.blamed < brokenAfter: // the endpoint is up, so the message may be at fault
		b.blamed++
		b.pause, b.counted, counts = 0, now, true
	default:
		if a.Class == dms.PushFailed {
			b.pause = 0 // a good message may be next
		} else if a.Probe {
			b.pause = min(2*max(b.pause, firstProbePause), longestProbePause)
		}
		if counts = now.Sub(b.counted) >= countEvery; counts {
			b.counted = now
		}
	}
	if next := now.Add(max(b.pause, firstProbePause, min(a.RetryAfter, DefaultRetry.Max))); b.Open() && next.After(b.nextProbe) {
		b.nextProbe = next
	}
	return counts
}
