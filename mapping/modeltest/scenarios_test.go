package modeltest

import (
	"testing"

	"dms/mapping/domain"
)

// TestAPIModelScenarios plays short sequences that a random sample rarely contains. Every operation checks its own result.
func TestAPIModelScenarios(t *testing.T) {
	t.Parallel()
	for _, scenario := range []struct {
		name string
		fifo bool
		play func(*service)
	}{
		{"failing message", false, failingMessage},
		{"failing FIFO key", true, failingMessage},
		{"bulk calls", false, bulkCalls},
		{"bulk calls on a FIFO queue", true, bulkCalls},
		{"new keys", false, newKeys},
		{"purged and expired keys", true, removedKeys},
		{"redrive beside a held key", true, redriveBesideHeldKey},
		{"redrive behind a key that expires after a restart", true, redriveBehindExpiredKey},
		{"quota behind stragglers", false, quotaBehindStragglers},
		{"full project", false, fullProject},
		{"recreated dead-letter queue", false, recreatedDeadLetterQueue},
		{"settings of a hibernating queue", false, idleSettings},
		{"dead letters of a hibernating queue", false, idleDeadLetters},
		{"polls of a hibernating queue", false, idlePolls},
		{"metrics of both APIs", false, metricsOfBothAPIs},
		{"every outcome", false, everyOutcome},
	} {
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			runService(t, 1, scenario.fifo, scenario.play)
		})
	}
}

// consumeOnce consumes one batch in each group of the work queue.
func (s *service) consumeOnce(limit int) {
	for _, g := range s.work.groups {
		s.consume(g, limit)
	}
}

func failingMessage(s *service) {
	s.send(s.message(poison, "a", 0), s.message(good, "a", 0), s.message(good, "b", 0))
	for _, g := range s.work.groups {
		s.consumeGood(g, 1)
	}
}

func newKeys(s *service) {
	g := s.work.groups[0]
	s.send(s.message(poison, "a", 0), s.message(good, "b", 0), s.message(good, "b", 0))
	s.streamNewKeys(g, 60)
}

func removedKeys(s *service) {
	hold := func() {
		s.send(s.message(slow, "a", 0))
		s.consumeOnce(1)
	}
	hold()
	s.purge(s.work)
	hold()
	s.expire(s.checkMetrics)
	hold()
}

// deadLetter fails a new message in both groups. The queue must allow one failure.
func (s *service) deadLetter(key string) {
	s.send(s.message(poison, key, 0))
	s.consumeOnce(1)
}

func redriveBesideHeldKey(s *service) {
	g := s.work.groups[1]
	s.enableDeadLetters(1)
	s.deadLetter("a")
	s.send(s.message(slow, "b", 0), s.message(good, "a", 0))
	s.consume(g, 1)
	s.redrive()
	s.checkBacklog(g)
	s.consume(g, 1)
	s.redrive()
	s.purgeGroup(g, domain.InBacklog)
}

func redriveBehindExpiredKey(s *service) {
	g := s.work.groups[1]
	s.enableDeadLetters(1)
	s.deadLetter("a")
	s.send(s.message(slow, "a", 0))
	s.consume(g, 1)
	s.redrive()
	s.restartNodes()
	s.expire(func() {})
	s.consume(g, 1)
}

func quotaBehindStragglers(s *service) {
	s.base.quota.Store(2 * minQuota)
	s.send(s.message(slow, "a", 0), s.message(poison, "b", 0))
	s.passThrough(3 * minQuota)
	s.restartNodes()
	s.checkBacklog(s.work.groups[0])
}

func fullProject(s *service) {
	s.enableDeadLetters(1)
	s.deadLetter("a")
	s.send(s.message(good, "b", 0), s.message(good, "b", 0))
	s.fillQuota()
	s.consumeOnce(1)
	s.redrive()
	s.moveBack()
	s.purge(s.work)
	s.freeQuota()
	s.send(s.message(good, "b", 0))
}

func recreatedDeadLetterQueue(s *service) {
	s.enableDeadLetters(1)
	s.recreate(s.dlq)
	s.deadLetter("a")
	s.moveBack()
}

func idleSettings(s *service) {
	s.send(s.message(good, "a", 0))
	s.consumeOnce(1)
	s.expire(func() {
		s.eventually(bounded, func() string { return mismatch("hibernation of an empty queue", s.hibernate(s.work), true) })
	})
	for range 4 {
		s.toggleDeadLetters()
		s.changeRetention()
		s.declare(s.work)
	}
	s.send(s.message(good, "a", 0))
}

// Counting dead letters and redriven messages must not resume the queue.
func idleDeadLetters(s *service) {
	s.enableDeadLetters(1)
	for _, key := range []string{"a", "b", "c"} {
		s.deadLetter(key)
	}
	s.redrive()
	s.consume(s.work.groups[1], 1)
	s.expire(func() {
		s.eventually(bounded, func() string { return mismatch("hibernation of an empty queue", s.hibernate(s.work), true) })
	})
}

// idlePolls uses a node twice, because a node's first check for lost notifications wakes every poll.
func idlePolls(s *service) {
	for range nodeCount + 1 {
		s.pollThroughHibernation()
	}
}

func metricsOfBothAPIs(s *service) {
	g := s.work.groups[0]
	for _, c := range s.allClients() {
		s.sendVia(c.via, s.message(good, "", 0), s.message(poison, "", 0))
		s.settleEach(c, g, s.receive(g, domain.MaxBatch))
		s.checkMetrics()
	}
}

func everyOutcome(s *service) {
	for fate := range fates {
		s.visit(fate)
	}
	g := s.work.groups[1]
	s.enableDeadLetters(1)
	for _, end := range []func(){func() { s.skip(g) }, func() { s.purge(s.work) }, func() { s.drainGroup(g) }} {
		s.deadLetter("a")
		s.redrive()
		end()
		s.checkAll()
	}
	s.send(s.message(good, "a", 0))
	s.seekToEnd(g)
}
