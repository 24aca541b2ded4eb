package push

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// simulation drives the real rules and the real group state as the dispatcher does, with a fake clock and endpoint.
// It checks the promises that hold in every scenario: FIFO order, and the minimum wait before a retry.
type simulation struct {
	t *testing.T
	settings
	rules   Rules
	breaker Breaker
	line    *groupstate.State
	random  *rand.Rand
	// respond returns the endpoint's result for a request that begins now.
	respond func(*simulated) domain.PushResult

	now      time.Duration // since epoch
	messages []*simulated  // by sequence, from 1
	read     int           // how many of them have arrived
	open     int           // how many of them are not settled
	running  []request
	requests uint64
	charged  []*simulated      // the message of each counted failure
	latest   map[uint64]uint64 // the sequence last sent, by key
}

type settings struct {
	fifo                  bool
	concurrency, attempts int
	policy                domain.Backoff
	subscription          bool
	seed                  uint64
}

type simulated struct {
	seq, key                    uint64
	bad, delivered, dead        bool
	requests                    int
	arrives, notBefore, settled time.Duration
}

type request struct {
	Attempt
	batch uint64
	ends  time.Duration
}

var epoch = time.Unix(1_800_000_000, 0)

// A simulated request takes from half of maxLatency to all of it.
const maxLatency = 20 * time.Millisecond

// subscription has the default rules of an SNS subscription.
type subscription struct{ REST }

func (subscription) RetryDelay(int) time.Duration { return 20 * time.Second }

func (subscription) Classify(r domain.PushResult) domain.PushClass {
	if r.Status >= 300 && r.Status < 500 && r.Status != 429 {
		return domain.PushRejected
	}
	return domain.ClassifyPush(r)
}

// newSimulation has an endpoint that gives bad messages the result failure, and accepts the others.
func newSimulation(t *testing.T, c settings, failure domain.PushResult) *simulation {
	s := &simulation{t: t, settings: c, line: groupstate.New(c.fifo), random: rand.New(rand.NewPCG(c.seed, 77)), latest: make(map[uint64]uint64)}
	s.rules = Rules{Endpoint: REST{Attempts: c.attempts}, Policy: cmp.Or(c.policy, DefaultRetry)} // a policy takes its jitter from the seed
	if c.subscription {
		s.rules = Rules{Endpoint: subscription{REST{Attempts: c.attempts}}, Policy: c.policy}
	}
	s.line.Begin(0, 1)
	s.line.SetLimit(groupstate.GiveUpOnly)
	s.respond = func(m *simulated) domain.PushResult {
		if m.bad {
			return failure
		}
		return domain.PushResult{Status: 200}
	}
	return s
}

// failDuring gives every request the result failure between two times.
func (s *simulation) failDuring(from, to time.Duration, failure domain.PushResult) {
	otherwise := s.respond
	s.respond = func(m *simulated) domain.PushResult {
		if from <= s.now && s.now < to {
			return failure
		}
		return otherwise(m)
	}
}

// send adds a message, which must not arrive before the previous one. Only a FIFO queue uses the key.
func (s *simulation) send(at time.Duration, key int, bad bool) *simulated {
	m := &simulated{seq: uint64(len(s.messages) + 1), bad: bad, arrives: at}
	if s.fifo {
		m.key = uint64(key + 1)
	}
	s.messages = append(s.messages, m)
	s.open++
	return m
}

// run advances the clock until the given time, or until all messages are settled.
func (s *simulation) run(until time.Duration) {
	for s.open > 0 && s.now < until {
		for ; s.read < len(s.messages) && s.messages[s.read].arrives <= s.now; s.read++ {
			s.line.Read(s.messages[s.read].seq, s.messages[s.read].key, true, 0)
		}
		s.line.Tick(epoch.Add(s.now).UnixMilli(), "")
		for len(s.running) > 0 && s.running[0].ends <= s.now {
			s.finish(s.running[0])
			s.running = s.running[1:]
		}
		next := min(until, s.dispatch())
		if len(s.running) > 0 {
			next = min(next, s.running[0].ends)
		} else {
			s.line.ForgetBatches()
		}
		if s.read < len(s.messages) {
			next = min(next, s.messages[s.read].arrives)
		}
		if at := s.line.Wakes(); at > 0 {
			next = min(next, time.UnixMilli(at).Sub(epoch))
		}
		if s.line.Unsaved(); s.open > 0 {
			s.now = max(next, s.now+1)
		}
	}
}

// dispatch starts all requests that are allowed, and returns when the breaker's next pause ends.
func (s *simulation) dispatch() time.Duration {
	for now := epoch.Add(s.now); ; {
		var seqs []uint64
		ok, wake := s.breaker.Admit(now, len(s.running))
		if ok && len(s.running) < s.concurrency {
			seqs = s.breaker.Next(now, func(domain.Kind) *groupstate.State { return s.line }, domain.Live, len(s.running))
		}
		if len(seqs) == 0 {
			return cmp.Or(wake, now.Add(time.Hour)).Sub(epoch)
		}
		s.start(now, s.messages[seqs[0]-1])
	}
}

func (s *simulation) start(now time.Time, m *simulated) {
	if s.now < m.notBefore {
		s.t.Fatalf("message %d was retried at %v, want at least %v", m.seq, s.now, m.notBefore)
	}
	if last := s.latest[m.key]; s.fifo && last != 0 && last != m.seq && (last > m.seq || !s.line.Done(last)) {
		s.t.Fatalf("message %d followed %d of its key", m.seq, last)
	}
	s.latest[m.key] = m.seq
	s.requests++
	m.requests++
	result := s.respond(m)
	r := request{batch: 1<<62 | s.requests<<16, ends: s.now + maxLatency - time.Duration(s.random.Int64N(int64(maxLatency/2)))}
	s.line.Lease(0, r.batch, now.UnixMilli(), now.Add(time.Minute).UnixMilli(), []uint64{m.seq})
	r.Attempt = Attempt{
		Message: Message{Kind: domain.Live, Seq: m.seq}, Failures: s.line.FailuresOf(m.seq), Began: now,
		Status: result.Status, Class: s.rules.Endpoint.Classify(result), RetryAfter: result.RetryAfter,
	}
	r.Retry, _ = s.line.RetryState(m.seq)
	i, _ := slices.BinarySearchFunc(s.running, r, func(a, b request) int { return cmp.Compare(a.ends, b.ends) })
	s.running = slices.Insert(s.running, i, r)
}

func (s *simulation) finish(r request) {
	now, m := epoch.Add(s.now), s.messages[r.Message.Seq-1]
	action, delay := s.rules.Decide(&s.breaker, now, r.Attempt, s.random.Float64())
	action.Apply(s.line, r.batch, m.seq, now.Add(delay), "failed")
	m.notBefore = s.now + max(s.rules.backoff(r.Failures+1, 0), min(r.RetryAfter, cmp.Or(s.policy.Max, 10*time.Minute)))
	if action == Retry || action == DeadLetter {
		s.charged = append(s.charged, m)
	}
	if m.delivered, m.dead = action == Acknowledge, s.line.IsDying(m.seq); m.dead {
		s.line.DeadLettered(m.seq)
		if m.requests < s.attempts && r.Class != domain.PushRejected {
			s.t.Fatalf("message %d is a dead letter after %d requests", m.seq, m.requests)
		}
	}
	if m.delivered || m.dead {
		m.settled = s.now
		s.open--
	}
}

// wantSorted checks that all bad messages are dead letters, and all others delivered.
func (s *simulation) wantSorted() {
	s.t.Helper()
	for _, m := range s.messages {
		if m.dead != m.bad || m.delivered == m.bad {
			s.t.Fatalf("at %v, with %d messages unsettled: %+v", s.now, s.open, *m)
		}
	}
}
