package modeltest

import (
	"fmt"
	"testing"

	"dms/mapping/domain"
)

// maxBacklog is the backlog at which producers pause. A small one keeps the progress bound tight.
const maxBacklog = 30

func TestAPIModelSample(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			playRandom(t, seed, 400)
		})
	}
}

// playRandom plays at least n random operations, on FIFO queues if the seed is odd, and returns how many it played.
func playRandom(t *testing.T, seed uint64, n int) int {
	return runService(t, seed, seed%2 == 1, func(s *service) {
		if s.oneIn(2) {
			s.toggleDeadLetters()
		}
		var deck []action
		for _, a := range s.actions() {
			for range a.weight {
				deck = append(deck, a)
			}
		}
		for s.done < n {
			a := deck[s.rng.IntN(len(deck))]
			switch {
			case !a.sends || s.ballast == nil:
				a.do()
			case s.oneIn(20):
				s.freeQuota()
			}
		}
	})
}

type action struct {
	weight int
	sends  bool // needs free quota
	do     func()
}

func (s *service) actions() []action {
	return []action{
		{weight: 450, sends: true, do: s.sendRandom},
		{weight: 30, sends: true, do: s.resend},
		{weight: 3, sends: true, do: s.sendDelayed},
		{weight: 3, do: s.exceedBulkLimits},
		{weight: 2, sends: true, do: func() { s.streamNewKeys(s.anyWorkGroup(), 60) }},
		{weight: 1, sends: true, do: func() { s.passThrough(defaultQuota + minQuota) }},
		{weight: 2, sends: true, do: s.fillQuota},
		{weight: 3, sends: true, do: s.pollThroughHibernation},
		{weight: 5, sends: true, do: func() { s.visit(s.rng.IntN(fates)) }},

		{weight: 1000, do: func() { s.consumeRandom(s.anyWorkGroup()) }},
		{weight: 15, do: func() { s.consumeRandom(s.dlq.groups[0]) }},
		{weight: 25, do: func() { s.finishHeld(s.anyWorkGroup()) }},
		{weight: 15, do: func() { s.fixConsumers(s.anyWorkGroup()) }},

		{weight: 25, do: func() { s.checkCounts(s.work) }},
		{weight: 15, do: func() { s.checkBacklog(s.anyWorkGroup()) }},
		{weight: 10, do: s.checkMetrics},
		{weight: 10, do: s.checkJournal},

		{weight: 4, do: s.changeRetention},
		{weight: 3, do: s.changeVisibility},
		{weight: 3, do: func() { s.setKeep([]domain.Keep{domain.KeepRetained, domain.KeepUnread}[s.rng.IntN(2)]) }},
		{weight: 8, do: s.toggleDeadLetters},
		{weight: 4, do: func() { s.declare(s.work) }},
		{weight: 25, do: s.redrive},
		{weight: 8, do: s.moveBack},
		{weight: 10, do: func() { s.skip(s.anyWorkGroup()) }},
		{weight: 3, do: func() { s.seekToEnd(s.anyWorkGroup()) }},
		{weight: 6, do: func() { s.purge(s.anyQueue()) }},
		{weight: 4, do: func() { s.purgeGroup(s.anyWorkGroup(), domain.InBacklog) }},
		{weight: 2, do: func() { s.purgeGroup(s.work.groups[1], domain.InDead) }},
		{weight: 3, do: func() { s.expire(func() { s.hibernate(s.work) }) }},
		{weight: 4, do: func() { s.hibernate(s.anyQueue()) }},
		{weight: 3, do: func() { s.recreate(s.anyQueue()) }},
		{weight: 8, do: func() { s.restartNode(s.rng.IntN(nodeCount)) }},
	}
}

func (s *service) anyQueue() *apiQueue { return []*apiQueue{s.work, s.dlq}[s.rng.IntN(2)] }

func (s *service) anyWorkGroup() *apiGroup { return s.work.groups[s.rng.IntN(len(s.work.groups))] }

func (s *service) sendRandom() {
	for _, g := range s.work.groups {
		if len(g.unsettled) >= maxBacklog {
			return
		}
	}
	if s.oneIn(12) {
		s.sendVia(viaREST, s.randomMessages(domain.MaxBatch+1+s.rng.IntN(50))...)
	} else {
		s.send(s.randomMessages(1 + s.rng.IntN(5))...)
	}
}

func (s *service) randomMessages(n int) []*apiMessage {
	batch := make([]*apiMessage, n)
	for i := range batch {
		keys := []string{"a", "b", "c", s.unique("k"), s.unique("k")}
		if !s.work.fifo {
			keys = append(keys, "", "")
		}
		b := good
		switch {
		case s.oneIn(15):
			b = poison
		case s.oneIn(30):
			b = slow
		}
		batch[i] = s.message(b, keys[s.rng.IntN(len(keys))], 0)
	}
	return batch
}

func (s *service) consumeRandom(g *apiGroup) {
	if g.sqs || len(g.deliverable()) > 0 || s.oneIn(50) { // an empty REST poll takes a second
		s.consume(g, []int{1, 1, 2, 3, domain.MaxBatch, domain.MaxBulkReceive}[s.rng.IntN(6)])
	}
}

// streamNewKeys sends messages with a new key each, as fast as the group consumes.
func (s *service) streamNewKeys(g *apiGroup, n int) {
	const step = 5
	for range n / step {
		batch := make([]*apiMessage, step)
		for i := range batch {
			batch[i] = s.message(good, s.unique("k"), 0)
		}
		s.send(batch...)
		for range step {
			s.consume(g, 1)
		}
	}
}

func (s *service) toggleDeadLetters() {
	if s.work.maxFailures > 0 {
		s.disableDeadLetters()
	} else {
		s.enableDeadLetters(1 + s.rng.IntN(5))
	}
}
