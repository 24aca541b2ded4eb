//go:build soak

package modeltest

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/domain"
)

var firstSeed = flag.Uint64("model.seed", 0, "seed of the first sequence of TestAPIModel; 0 is random")

// TestAPIModel plays -model.n random operations. To replay one sequence, pass its seed as -model.seed with -model.n 1.
func TestAPIModel(t *testing.T) {
	const perSequence = 2000
	first, begin := cmp.Or(*firstSeed, rand.Uint64N(1e9)), time.Now()
	var total atomic.Int64
	t.Cleanup(func() {
		t.Logf("%d operations passed, %.0f per second", total.Load(), float64(total.Load())/time.Since(begin).Seconds())
	})
	for i := range uint64((*operations + perSequence - 1) / perSequence) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			t.Parallel()
			total.Add(int64(playRandom(t, first+i, perSequence)))
		})
	}
}

// crashStorage kills and restarts each NATS server in turn. The test must have the cluster to itself.
func (s *service) crashStorage() {
	s.operation("crash and restart all servers")
	for i := range nodeCount {
		s.stopNode(i)
	}
	for i := range cluster.Servers() {
		cluster.Kill(i)
		cluster.Restart(s.t, i)
	}
	for i := range nodeCount {
		s.startNode(i)
	}
	s.restartProgress()
}

func TestStragglersSurviveTwentyQuotasAndACrash(t *testing.T) {
	runService(t, 1, true, func(s *service) {
		held := s.message(slow, "a", 0)
		s.send(held, s.message(poison, "b", 0))
		s.passThrough(10 * defaultQuota)
		s.crashStorage()
		s.passThrough(10 * defaultQuota)
		held.behaviour = poison // its consumers give up, so it must be redelivered
		for _, g := range s.work.groups {
			s.finishHeld(g)
		}
	})
}

func TestBulkSendIsDeduplicatedAfterACrash(t *testing.T) {
	runService(t, 1, true, func(s *service) {
		s.sendVia(viaREST, s.randomMessages(50)...)
		s.consumeOnce(20)
		s.crashStorage()
		s.resend()
	})
}

func TestConsumedMessagesAreDeduplicatedAfterACrash(t *testing.T) {
	for _, via := range []protocol{viaREST, viaSQS} {
		runService(t, 1, true, func(s *service) {
			s.sendVia(via, s.message(good, "a", 0))
			s.consumeOnce(1)
			s.eventually(bounded, func() string {
				q, err := s.base.nodes[0].Queue(t.Context(), s.work.ref)
				s.must(err)
				return mismatch("the number of retained messages", q.Messages, 0)
			})
			s.crashStorage()
			s.resend()
		})
	}
}

func TestJournalShrinksAfterFailures(t *testing.T) {
	t.Parallel()
	const failures, remembered, rounds, shrunk = 1500, 70 * time.Second, 5000, 100 << 10
	runService(t, 1, false, func(s *service) {
		g := s.work.groups[1]
		s.send(s.message(poison, "", 0))
		for range failures {
			s.consume(g, 1)
		}
		s.drainGroup(g)
		s.drainGroup(s.work.groups[0])
		pass := func() {
			s.send(s.message(good, "", 0))
			s.consumeOnce(1)
		}
		for range remembered / time.Second {
			<-time.After(time.Second)
			pass()
		}
		for n := 0; s.journalBytes() > shrunk; n++ { // until the next snapshot
			if n == rounds {
				s.violated(bounded, "the journal of an empty queue still takes %d bytes after %d more messages", s.journalBytes(), n)
			}
			pass()
		}
	})
}

// TestMemoryDoesNotGrowBehindABlockedKey must have the process to itself.
func TestMemoryDoesNotGrowBehindABlockedKey(t *testing.T) {
	const backlog, size, perGroup = 40 << 20, 50 << 10, 12 << 20
	runService(t, 1, true, func(s *service) {
		s.base.quota.Store(s.base.project.Limits.StoredBytes)
		s.send(s.message(slow, "blocked", 0))
		s.consumeOnce(1)
		for range backlog / size {
			s.send(s.message(good, "blocked", size), s.message(good, "free", 0))
		}
		before := liveHeap()
		for _, g := range s.work.groups {
			s.consumeGood(g, domain.MaxBatch)
		}
		used := liveHeap() - before
		t.Logf("the nodes used %d KiB", used>>10)
		if limit := perGroup * len(s.work.groups); used > limit {
			s.violated(bounded, "the nodes used %d MiB beside a blocked backlog of %d MiB, want at most %d", used>>20, backlog>>20, limit>>20)
		}
	})
}

// liveHeap estimates the live heap from the memory profile. It leaves out the NATS servers, whose caches expire at any time.
func liveHeap() (bytes int) {
	for range 3 { // pools and the profile lag by up to two collections
		runtime.GC()
	}
	var records []runtime.MemProfileRecord
	n, complete := 0, false
	for !complete {
		records = make([]runtime.MemProfileRecord, n+100)
		n, complete = runtime.MemProfile(records, false)
	}
	inServer := func(pc uintptr) bool { return strings.Contains(runtime.FuncForPC(pc).Name(), "nats-server") }
	for _, r := range records[:n] {
		if r.InUseObjects() > 0 && !slices.ContainsFunc(r.Stack(), inServer) {
			size := float64(r.InUseBytes()) / float64(r.InUseObjects())
			sampled := 1 - math.Exp(-size/float64(runtime.MemProfileRate))
			bytes += int(float64(r.InUseBytes()) / sampled)
		}
	}
	return bytes
}
