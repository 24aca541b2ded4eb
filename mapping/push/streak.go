package push

import (
	"time"

	"dms/mapping/domain"
)

const (
	// outageAfter is how many different messages must fail in a row before an outage is assumed.
	outageAfter = 5

	// Untried messages keep their speed until this many in a row have got a 4xx, or another error response. A good one may be next.
	searchAfter4xx, searchAfterError = 10_000, 1000

	firstProbePause, longestProbePause = time.Second, 30 * time.Second

	// A streak costs firstAttempts, then errorAttempts at one a second if the class is domain.PushFailed, and then one every countEvery.
	firstAttempts, errorAttempts = 5, 60
	countEvery                   = 10 * time.Minute
)

// streak describes the failures since the endpoint's last success that are not explained by a bad message.
type streak struct {
	messages int // how many different ones have failed
	budget   budget

	// suspect is the message that is charged until it becomes a dead letter. It is zero while there is none.
	suspect      Message
	suspectClass domain.PushClass // of its latest failure

	// Failed retries say nothing about untried messages, so each kind has its own pace.
	untried, retries                    pacer
	untriedFailures, untriedUnavailable int
	retryAfter                          time.Time // as requested by the latest unavailable result
}

func (s *streak) probing() bool { return s.messages >= outageAfter }

// wantsSuspect reports whether the suspect's retry would count, and so goes ahead of the pauses between probes.
func (s *streak) wantsSuspect(now time.Time, running int) bool {
	return s.probing() && s.suspect != Message{} && running == 0 && !now.Before(s.retryAfter) && s.budget.allows(now, s.suspectClass)
}

// add records a failure. failedBefore is when the message last failed, or zero.
func (s *streak) add(now time.Time, a Attempt, failedBefore time.Time) {
	if s.messages == 0 {
		s.budget.since = now
	}
	if s.messages == 0 || failedBefore.Before(s.budget.since) && a.Message != s.suspect {
		s.messages++
	}
	s.slowDown(now, a)
}

func (s *streak) slowDown(now time.Time, a Attempt) {
	if s.probing() && (a.Retry || !s.retries.active()) {
		s.retries.pauseAfter(now, a)
	}
	if !a.Retry {
		if s.untriedFailures++; a.Class == domain.PushUnavailable {
			s.untriedUnavailable++
		}
		limit := searchAfterError
		if a.Status/100 == 4 {
			limit = searchAfter4xx
		}
		if s.untried.active() || s.untriedUnavailable >= outageAfter || s.untriedFailures > limit {
			s.untried.pauseAfter(now, a)
		}
	}
	if a.Class == domain.PushUnavailable {
		s.retryAfter = now.Add(a.RetryAfter)
		s.untried.waitUntil(s.retryAfter)
		s.retries.waitUntil(s.retryAfter)
	}
}

// charge reports whether a failure that was just added counts as an attempt.
func (s *streak) charge(now time.Time, a Attempt) (counts bool) {
	early, vacant := s.budget.first < firstAttempts, s.suspect == Message{}
	switch {
	case s.messages == 1: // a message that fails alone uses its own attempts
		counts = true
	case early && a.Class == domain.PushFailed: // errorAttempts remain for the suspect
		counts = true
	case a.Message == s.suspect, vacant && (early || a.Retry || !s.probing()): // retries go round-robin, so FIFO keys do too
		counts = s.budget.allows(now, a.Class)
	}
	if counts {
		s.budget.spend(now, s.messages == 1)
	}
	// In a FIFO queue, an untried message follows the previous suspect in its key. That key is the closest to a good message, but may
	// have none, so half of the budget is kept for the other keys.
	follows := !a.Retry && a.Class == domain.PushFailed && s.budget.further < errorAttempts/2
	if vacant && (counts || follows) || a.Message == s.suspect {
		s.suspect, s.suspectClass = a.Message, a.Class
	}
	return counts
}

// budget limits the failures of a streak that count as attempts.
type budget struct {
	since, lastSpent time.Time
	first, further   int // attempts spent
}

func (b *budget) allows(now time.Time, class domain.PushClass) bool {
	return b.first < firstAttempts || now.Sub(b.lastSpent) >= countEvery ||
		class == domain.PushFailed && b.further < min(errorAttempts, int(now.Sub(b.since)/time.Second))
}

func (b *budget) spend(now time.Time, alone bool) {
	if b.lastSpent = now; b.first < firstAttempts {
		b.first++
	} else if !alone {
		b.further++
	}
}

// pacer allows one request at a time, with a pause after each failure. The zero value is inactive, and allows all requests.
type pacer struct {
	pause time.Duration
	next  time.Time
}

func (p *pacer) active() bool { return p.pause > 0 }

func (p *pacer) admits(now time.Time, running int) bool {
	return !p.active() || running == 0 && !now.Before(p.next)
}

// pauseAfter activates the pacer. The pause doubles with each probe that finds the endpoint unavailable.
func (p *pacer) pauseAfter(now time.Time, a Attempt) {
	if !p.active() || a.Class == domain.PushFailed {
		p.pause = firstProbePause
	} else if !a.Began.Before(p.next) {
		p.pause = min(2*p.pause, longestProbePause)
	}
	p.waitUntil(now.Add(p.pause))
}

func (p *pacer) waitUntil(at time.Time) {
	if p.active() && at.After(p.next) {
		p.next = at
	}
}
