package push

import (
	"time"

	"dms/mapping/domain"
)

const (
	// maxRecords bounds a history. The failures of further messages are treated as a possible outage.
	maxRecords = 10_000
	// recordCost estimates the bytes of a record in its map.
	recordCost = 128
)

// history identifies bad messages: those that keep failing with the same status although other messages succeed in between.
type history struct {
	failed map[Message]record
	saved  savings
	// successBegan is when the latest successful request began. Its end proves nothing: a slow request can succeed during an outage.
	successBegan   time.Time
	retrySucceeded time.Time // when a retry last succeeded
}

// savings are the attempts that earlier streaks have left of their budgets. They pay for the failures of bad messages, so a rare success
// during an outage cannot turn the backlog into dead letters.
type savings struct{ first, further int }

// take reports whether an attempt was left for a failure of the given class.
func (s *savings) take(class domain.PushClass) bool {
	switch {
	case class == domain.PushFailed && s.further > 0:
		s.further--
	case s.first > 0:
		s.first--
	default:
		return false
	}
	return true
}

// record describes the latest failures of one message.
type record struct {
	at        time.Time
	status    int
	repeats   int32 // failures with that status that followed another message's success
	uncounted int32 // consecutive failures that did not count
	deferred  int32 // uncounted failures that a repeat has confirmed; they count once the message is bad
	bad       bool
}

// after returns a message's record after another failure.
func (h *history) after(r record, now time.Time, a Attempt) record {
	switch {
	case r.at.IsZero() || r.status != a.Status:
		r = record{status: a.Status, uncounted: r.uncounted}
	case !r.bad && !h.successBegan.Before(r.at):
		r.repeats++
		r.deferred += min(r.uncounted, 1)
		r.bad = a.Class == domain.PushFailed || r.repeats > 1 // a result that usually means an outage needs more evidence
	}
	r.at = now
	return r
}

func (h *history) store(m Message, r record) {
	if h.failed == nil {
		h.failed = make(map[Message]record)
	}
	if _, known := h.failed[m]; known || len(h.failed) < maxRecords {
		h.failed[m] = r
	}
}

// recordSuccess saves the rest of the budget of the streak that has ended. It discards all records when a retry succeeds, because the
// endpoint has then failed a good message.
func (h *history) recordSuccess(now time.Time, a Attempt, spent budget) {
	h.saved.first += firstAttempts - spent.first
	h.saved.further += max(errorAttempts-spent.further, 0)
	if a.Retry {
		h.failed, h.retrySucceeded = nil, now
	}
	if a.Began.After(h.successBegan) {
		h.successBegan = a.Began
	}
}

// isRateLimit reports whether a failure is a 429 just after a successful retry. Such an endpoint is busy, and will accept the message.
func (h *history) isRateLimit(a Attempt) bool {
	return a.Status == 429 && a.Began.Sub(h.retrySucceeded) < time.Second
}
