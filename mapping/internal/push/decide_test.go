package push

import (
	"slices"
	"testing"
	"time"

	"dms/mapping/dms"
)

// endpoint is a target whose requests take no time.
type endpoint struct {
	Rules
	Breaker
	now time.Time
}

func newEndpoint(attempts int) *endpoint {
	return &endpoint{Rules: Rules{Endpoint: REST{Attempts: attempts}}, now: time.Unix(1_800_000_000, 0)}
}

// attempt waits for the breaker, and returns for how long.
func (e *endpoint) attempt(seq uint64, class dms.PushClass, retryAfter time.Duration) (a Action, waited time.Duration) {
	if ok, wake := e.Admit(e.now, 0, 4); !ok {
		waited, e.now = wake.Sub(e.now), wake
	}
	a, _ = e.Decide(&e.Breaker, e.now, Attempt{Message: Message{Seq: seq}, Probe: e.Open(), Class: class, RetryAfter: retryAfter}, 0)
	return a, waited
}

func (e *endpoint) open(t *testing.T) {
	for seq := range uint64(openAfter) {
		if a, waited := e.attempt(seq, dms.PushUnavailable, 0); a != Retry || waited != 0 {
			t.Fatalf("failure %d: action %d after %v", seq+1, a, waited)
		}
	}
}

type fixedDelay struct{ REST }

func (fixedDelay) RetryDelay(int) time.Duration { return 20 * time.Second }

func TestDecide(t *testing.T) {
	const s = time.Second
	policy := dms.Backoff{Min: 10 * s, Max: 3600 * s}
	for name, c := range map[string]struct {
		policy dms.Backoff
		Attempt
		action Action
		delay  time.Duration
	}{
		"delivered":                    {Attempt: Attempt{Failures: 2}, action: Acknowledge},
		"failed":                       {Attempt: Attempt{Class: dms.PushFailed}, action: Retry, delay: 20 * s},
		"last failure":                 {Attempt: Attempt{Class: dms.PushUnavailable, Failures: 2, RetryAfter: s}, action: DeadLetter},
		"the limit was lowered":        {Attempt: Attempt{Class: dms.PushFailed, Failures: 9}, action: DeadLetter},
		"rejected":                     {Attempt: Attempt{Class: dms.PushRejected}, action: DeadLetter},
		"Retry-After":                  {Attempt: Attempt{Class: dms.PushFailed, RetryAfter: 7 * s}, action: Retry, delay: 7 * s},
		"long Retry-After":             {Attempt: Attempt{Class: dms.PushFailed, RetryAfter: time.Hour}, action: Retry, delay: 600 * s},
		"policy":                       {policy, Attempt{Class: dms.PushFailed}, Retry, 10 * s},
		"Retry-After below the policy": {policy, Attempt{Class: dms.PushFailed, RetryAfter: s}, Retry, 10 * s},
		"Retry-After in the policy":    {policy, Attempt{Class: dms.PushFailed, RetryAfter: 900 * s}, Retry, 900 * s},
	} {
		rules := Rules{Endpoint: fixedDelay{REST{Attempts: 3}}, Policy: c.policy}
		if action, delay := rules.Decide(new(Breaker), time.Now(), c.Attempt, 0); action != c.action || delay != c.delay {
			t.Errorf("%s: action %d after %v, want %d after %v", name, action, delay, c.action, c.delay)
		}
	}
}

func TestAnOutageCostsFewRequestsAndAttempts(t *testing.T) {
	e := newEndpoint(20)
	e.open(t)
	var pauses []time.Duration
	counted := 0
	for end := e.now.Add(time.Hour); e.now.Before(end); {
		a, waited := e.attempt(9, dms.PushUnavailable, 0)
		if pauses = append(pauses, waited/time.Second); a != Release {
			counted++
		}
	}
	if want := []time.Duration{1, 2, 4, 8, 16, 30, 30}; !slices.Equal(pauses[:len(want)], want) || len(pauses) != 124 || counted != 6 {
		t.Errorf("%d probes, of which %d counted, after pauses of %d seconds", len(pauses), counted, pauses[:len(want)])
	}
	if ok, wake := e.Admit(e.now.Add(time.Hour), 1, 4); ok || !wake.IsZero() {
		t.Error("a second probe was admitted")
	}
	e.attempt(9, dms.PushDelivered, 0)
	for running, want := range map[int]bool{3: true, 4: false} {
		if ok, _ := e.Admit(e.now, running, 4); ok != want {
			t.Errorf("after a success, with %d running: admitted is %v", running, ok)
		}
	}
}

func TestRequestsThatWereRunningDoNotCountOrLengthenThePause(t *testing.T) {
	e := newEndpoint(20)
	e.open(t)
	for seq := range uint64(60) {
		if a, _ := e.Decide(&e.Breaker, e.now, Attempt{Message: Message{Seq: seq}, Failures: 19, Class: dms.PushUnavailable}, 0); a != Release {
			t.Fatalf("action %d", a)
		}
	}
	if _, waited := e.attempt(1, dms.PushUnavailable, time.Hour); waited != time.Second {
		t.Errorf("the first probe waited %v", waited)
	}
	if _, waited := e.attempt(1, dms.PushUnavailable, 0); waited != 10*time.Minute {
		t.Errorf("the probe after Retry-After waited %v", waited)
	}
}

func TestBadMessagesDoNotStallGoodOnes(t *testing.T) {
	e := newEndpoint(20)
	for range 50 {
		if a, waited := e.attempt(1, dms.PushUnavailable, 0); a != Retry || waited != 0 {
			t.Fatalf("a lone message: action %d after %v", a, waited)
		}
	}
	e.attempt(2, dms.PushFailed, 0)
	for seq := range uint64(50) {
		if a, waited := e.attempt(seq, dms.PushFailed, 0); a != Retry || waited != time.Second {
			t.Fatalf("a run of messages: action %d after %v", a, waited)
		}
	}
	if e.attempt(3, dms.PushRejected, 0); e.Open() {
		t.Error("a rejection left the breaker open")
	}
}

func TestAnEndpointThatFailsEveryRequestSparesTheBacklog(t *testing.T) {
	e := newEndpoint(1)
	e.Policy = dms.Backoff{Min: 7 * time.Second, Max: 7 * time.Second}
	dead := 0
	for seq := range uint64(3600) {
		a, waited := e.attempt(seq, dms.PushFailed, 0)
		if waited > time.Second {
			t.Fatalf("message %d waited %v", seq, waited)
		}
		if a == DeadLetter {
			dead++
		}
	}
	if want := openAfter + brokenAfter + 5; dead != want {
		t.Errorf("an hour of failures made %d dead letters, want %d", dead, want)
	}
	if a, delay := e.Decide(&e.Breaker, e.now, Attempt{Probe: true, Class: dms.PushFailed}, 0); a != Release || delay != 7*time.Second {
		t.Errorf("an uncounted failure: action %d after %v", a, delay)
	}
	e.attempt(1, dms.PushDelivered, 0)
	if a, _ := e.attempt(2, dms.PushFailed, 0); a != DeadLetter {
		t.Errorf("a failure after a success: action %d", a)
	}
}
