package push

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// These tests check the table under "When the endpoint is down" in deploy/docs/reference/delivery.md.

var seed = flag.Uint64("push.seed", 1, "seed of the simulated latencies, jitter and bad messages")

var (
	errorStatuses = []int{301, 400, 500}
	allStatuses   = append([]int{0, 429, 502, 503}, errorStatuses...) // 0 is no response
	everySecond   = domain.Backoff{Min: time.Second, Max: time.Second}
)

const day = 24 * time.Hour

// eachCase runs f for both kinds of queue, and for each status without Retry-After, with a short one and with a long one.
func eachCase(t *testing.T, name string, statuses []int, c settings, f func(*simulation, domain.PushResult)) {
	c.seed = *seed << 16
	for _, c.fifo = range []bool{false, true} {
		for _, status := range statuses {
			for _, after := range []time.Duration{0, time.Second, time.Hour} {
				if c.seed++; status == 0 && after > 0 {
					continue
				}
				t.Run(fmt.Sprintf("%s/fifo=%v/status=%d/after=%v", name, c.fifo, status, after), func(t *testing.T) {
					failure := domain.PushResult{Status: status, RetryAfter: after}
					f(newSimulation(t, c, failure), failure)
				})
			}
		}
	}
}

// outageCost is the manual's bound on the attempts that failures in a row cost.
func outageCost(failure domain.PushResult, d time.Duration) int {
	n := 5 + int(d/(10*time.Minute))
	if domain.ClassifyPush(failure) == domain.PushFailed {
		n += min(60, int(d/time.Second))
	}
	return n
}

func TestFailuresCountAndSlowNothingWhileOthersSucceed(t *testing.T) {
	c := settings{concurrency: 4, attempts: 5, policy: domain.Backoff{Min: time.Second, Max: 4 * time.Second}}
	for name, share := range map[string]float64{"none": 0, "a few": 0.005, "a tenth": 0.1} {
		eachCase(t, name, allStatuses, c, func(s *simulation, _ domain.PushResult) {
			for i := range 2000 {
				s.send(time.Duration(i)*50*time.Millisecond, i, i < 1500 && i%5 > 0 && s.random.Float64() < share*5/4) // five in a row look like an outage
			}
			s.run(2 * time.Minute)
			s.wantSorted()
			for _, m := range s.messages {
				if m.bad && m.requests > s.attempts+1 || !m.bad && m.settled-m.arrives > 3*maxLatency {
					s.t.Fatalf("%+v", *m)
				}
			}
		})
	}
}

func TestBacklogWithBadMessagesKeepsItsSpeed(t *testing.T) {
	eachCase(t, "a tenth", allStatuses, settings{concurrency: 4, attempts: 20}, func(s *simulation, failure domain.PushResult) {
		const n = 3000
		for i := range n {
			s.send(0, i, i%10 == 0)
		}
		if s.run(n * maxLatency / 4 * 5 / 4); s.open != n/10 {
			s.t.Fatalf("%d messages are left after %v", s.open, s.now)
		}
		if domain.ClassifyPush(failure) == domain.PushFailed { // the bad ones become dead letters without further successes
			s.run(4 * time.Hour)
			s.wantSorted()
		}
	})
}

func TestGoodMessageBehindBadOnesArrivesSoon(t *testing.T) {
	for bad, statuses := range map[int][]int{100: allStatuses, 1000: {500}, 10_000: {400}} {
		eachCase(t, fmt.Sprint(bad), statuses, settings{concurrency: 4, attempts: 1}, func(s *simulation, failure domain.PushResult) {
			for i := range bad {
				s.send(0, i, true)
			}
			good, within := s.send(0, bad, false), time.Duration(bad)*maxLatency/4
			unavailable := domain.ClassifyPush(failure) == domain.PushUnavailable
			if unavailable { // a few probes
				within = 5*time.Second + 4*min(failure.RetryAfter, 10*time.Minute)
			}
			if s.run(within); !good.delivered {
				s.t.Errorf("the good message still waits after %v", within)
			}
			if bad == 100 && !unavailable {
				s.run(day)
				s.wantSorted()
			}
		})
	}
}

func TestKeysWithSeveralBadMessagesAreUnblocked(t *testing.T) {
	s := newSimulation(t, settings{fifo: true, concurrency: 4, attempts: 12, policy: everySecond, seed: *seed}, domain.PushResult{Status: 400})
	for i := range 24 {
		s.send(0, i%8, i < 16)
	}
	s.run(3 * time.Minute)
	s.wantSorted()
}

func TestOneSuccessDuringAnOutageSparesTheBacklog(t *testing.T) {
	for _, at := range []time.Duration{12 * time.Second, 5 * time.Minute} {
		eachCase(t, at.String(), allStatuses, settings{concurrency: 16, attempts: 4}, func(s *simulation, failure domain.PushResult) {
			for i := range 300 {
				s.send(0, i, i >= 100)
			}
			s.send(at, 300, false)
			s.run(time.Second) // the first failures overlap with successes
			before := len(s.charged)
			if s.run(time.Hour); len(s.charged)-before > 2*outageCost(failure, 30*time.Minute) {
				s.t.Errorf("the outage cost %d attempts", len(s.charged)-before)
			}
		})
	}
}

func TestFailingRetriesDoNotDelayANewMessage(t *testing.T) {
	for _, bad := range []int{2, 8} {
		eachCase(t, fmt.Sprint(bad), allStatuses, settings{concurrency: 4, attempts: 20, policy: everySecond}, func(s *simulation, _ domain.PushResult) {
			for i := range bad {
				s.send(0, i, true)
			}
			good := s.send(3*time.Minute, bad, false)
			if s.run(good.arrives + 2*maxLatency + time.Second); !good.delivered {
				s.t.Error("the good message still waits")
			}
		})
	}
}

func TestBadMessagesUnblockTheirKeys(t *testing.T) {
	for _, c := range []struct {
		keys, status, attempts int
		policy                 domain.Backoff
		within                 time.Duration
	}{
		{1, 502, 5, everySecond, 5 * time.Second},
		{2, 502, 5, everySecond, 15 * time.Second},
		{8, 400, 12, everySecond, 30 * time.Second},
		{30, 500, 5, everySecond, 15 * time.Second},
		{30, 502, 5, everySecond, 15 * time.Minute},
		{30, 500, 20, DefaultRetry, day},
		{8, 0, 20, DefaultRetry, day}, // 15 of each message's attempts take ten minutes
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			s := newSimulation(t, settings{fifo: true, concurrency: 4, attempts: c.attempts, policy: c.policy, seed: *seed}, domain.PushResult{Status: c.status})
			for i := range 2 * c.keys {
				s.send(0, i%c.keys, i < c.keys)
			}
			s.run(c.within)
			s.wantSorted()
		})
	}
}

// Until it ends, an outage is the same as a queue in which all messages are bad.
func TestOutageIsChargedToOneMessageAtATime(t *testing.T) {
	checkOutages(t, time.Second, time.Minute, time.Hour)
}

func checkOutages(t *testing.T, outages ...time.Duration) {
	for name, c := range map[string]settings{
		"defaults":     {concurrency: 4, attempts: 20},
		"one attempt":  {concurrency: 64, attempts: 1},
		"subscription": {concurrency: 16, attempts: 4, subscription: true},
	} {
		for _, outage := range outages {
			statuses := allStatuses
			if outage == day && name != "defaults" {
				statuses = []int{503} // a day of error responses takes 86,400 probes
			} else if c.subscription || outage >= time.Hour {
				statuses = []int{0, 429, 500}
			}
			eachCase(t, fmt.Sprint(name, "/", outage), statuses, c, func(s *simulation, failure domain.PushResult) { checkOutage(s, failure, outage) })
		}
	}
}

func checkOutage(s *simulation, failure domain.PushResult, outage time.Duration) {
	const n, begin = 600, time.Second
	for i := range n {
		s.send(time.Duration(i/100)*begin, i%30, false)
	}
	s.failDuring(begin, begin+outage, failure)
	s.run(begin + outage)
	if got, limit := len(s.charged), outageCost(failure, outage); got > limit || got <= int(outage/(30*time.Minute)) {
		s.t.Errorf("the outage cost %d attempts; the bound is %d", got, limit)
	}
	for i := 6; i < len(s.charged); i++ {
		if previous := s.charged[i-1]; previous != s.charged[i] && !previous.dead {
			s.t.Fatalf("attempt %d was charged to another message than %+v", i, *previous)
		}
	}
	limit := n + 100 + outage/time.Second
	if domain.ClassifyPush(failure) == domain.PushUnavailable {
		limit = 200 + outage/(15*time.Second)
	}
	if s.requests > uint64(limit) {
		s.t.Errorf("%d requests, want at most %d", s.requests, limit)
	}
	s.run(s.now + max(30*time.Second, min(failure.RetryAfter, 10*time.Minute)) + 5*time.Second)
	if s.open > n/30 { // the charged message, and so its key, may wait for a longer backoff
		s.t.Errorf("%d messages are left after the recovery", s.open)
	}
	if s.run(s.now + 10*time.Minute); s.open > 0 {
		s.t.Errorf("%d messages are never settled", s.open)
	}
}

func TestRelapseAfterOneSuccessIsAnotherOutage(t *testing.T) {
	eachCase(t, "relapse", allStatuses, settings{concurrency: 4, attempts: 100}, func(s *simulation, failure domain.PushResult) {
		for i := range 500 {
			s.send(0, i%30, false)
		}
		recovered := false
		s.respond = func(*simulated) domain.PushResult {
			if recovered || s.now < time.Hour {
				return failure
			}
			recovered = true
			return domain.PushResult{Status: 200}
		}
		if s.run(2 * time.Hour); !recovered || len(s.charged) > 2*outageCost(failure, time.Hour) {
			s.t.Errorf("two outages cost %d attempts", len(s.charged))
		}
	})
}

func TestLoneMessageSurvivesAsLongAsItsBackoff(t *testing.T) {
	for outage, c := range map[time.Duration]settings{
		85 * time.Minute: {concurrency: 4, attempts: 20},
		time.Minute:      {concurrency: 16, attempts: 4, subscription: true},
	} {
		eachCase(t, outage.String(), []int{0, 429, 500, 503}, c, func(s *simulation, failure domain.PushResult) {
			s.send(0, 0, false)
			s.failDuring(0, outage, failure)
			s.run(outage + 11*time.Minute)
			s.wantSorted()
		})
	}
}

func TestRateLimitedSubscriptionGetsEveryMessage(t *testing.T) {
	s := newSimulation(t, settings{concurrency: 16, attempts: 4, subscription: true, seed: *seed}, domain.PushResult{})
	admitted := make(map[time.Duration]int)
	s.respond = func(*simulated) domain.PushResult {
		if admitted[s.now/time.Second]++; admitted[s.now/time.Second] > 5 {
			return domain.PushResult{Status: 429, RetryAfter: time.Second}
		}
		return domain.PushResult{Status: 200}
	}
	for range 150 {
		s.send(0, 0, false)
	}
	s.run(10 * time.Minute)
	s.wantSorted()
}

func TestSubscriptionDeadLettersRejectedMessagesAtOnce(t *testing.T) {
	eachCase(t, "all bad", []int{301, 400}, settings{concurrency: 16, attempts: 4, subscription: true}, func(s *simulation, _ domain.PushResult) {
		for i := range 200 {
			s.send(0, i, true)
		}
		s.run(time.Second)
		if s.wantSorted(); s.requests != 200 {
			s.t.Errorf("%d requests", s.requests)
		}
	})
}

func TestSkippedSuspectIsReplaced(t *testing.T) {
	s := newSimulation(t, settings{fifo: true, concurrency: 4, attempts: 12, policy: everySecond, seed: *seed}, domain.PushResult{Status: 400})
	for i := range 8 {
		s.send(0, i, true)
	}
	s.run(3500 * time.Millisecond)
	s.line.Withdraw(s.charged[0].seq, groupstate.Skipped)
	if s.run(20 * time.Second); s.open != 7 {
		t.Errorf("%d dead letters, want 1", 8-s.open)
	}
}

func TestSlowSuccessDuringAnOutageMarksNoMessageAsBad(t *testing.T) {
	rules, b, counted := Rules{Endpoint: REST{Attempts: 20}}, new(Breaker), 0
	for round := range time.Duration(2) {
		now := epoch.Add((2*round + 1) * time.Second)
		for seq := range uint64(100) {
			a := Attempt{Message: Message{Seq: seq + 1}, Retry: round > 0, Began: now, Status: 500, Class: domain.PushFailed}
			if action, _ := rules.Decide(b, now, a, 0); action != Release {
				counted++
			}
		}
		rules.Decide(b, now.Add(time.Second), Attempt{Began: epoch, Status: 200}, 0)
	}
	if counted != 10 {
		t.Errorf("%d failures counted, want five in each round", counted)
	}
}
