//go:build durability

package slowdisk

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/e2e/cluster"
	"dms/e2e/workload"
	"dms/tenancy/base/testkit"
)

const (
	fast, slow, hopeless = 20 * time.Millisecond, 40 * time.Millisecond, 120 * time.Millisecond

	lagLimit   = time.Second
	pauseLimit = 2 * time.Second
)

// busyJournals is 96 messages a second. Each project's journal gets an entry for every fsync of its leader.
var busyJournals = slices.Repeat([]load{{Steady: workload.Steady{Queues: 12, Producers: 1, Consumers: 2, Every: 375 * time.Millisecond}}}, 3)

func TestASlowerFollowerKeepsUpAndTakesOver(t *testing.T) {
	const every = 250 * time.Millisecond
	for _, row := range []struct {
		name     string
		duration time.Duration
		loads    []load
	}{
		{"journals", time.Minute, busyJournals},
		{"keyed sends and SQS FIFO", 15 * time.Second, []load{
			{Steady: workload.Steady{Queues: 1, Producers: 18, Consumers: 6, Every: every, Keyed: true}},
			{Steady: workload.Steady{Queues: 1, Producers: 18, Consumers: 6, Every: every}, sqsFIFO: true},
		}},
		{"delayed messages and dead letters", 15 * time.Second, []load{
			{Steady: workload.Steady{Queues: 6, Producers: 2, Consumers: 2, Every: every, Delay: time.Second}},
			{Steady: workload.Steady{Queues: 12, Producers: 1, Consumers: 2, Every: every, Dead: true}},
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := newSite(t, row.loads)
			for i := range *crashes {
				// The slow disk moves to the node that crashed last. That node leads nothing, and a slow leader would cause no lag.
				s.setDelays(fast, i%cluster.Size, slow)
				measured, reported := s.watchLag(cmp.Or(*loadFor, row.duration))
				if measured.work > lagLimit {
					t.Errorf("a follower was more than %v of work behind: %v", lagLimit, measured)
				}
				testkit.AtMost(t, "the reported lag", reported, lagLimit)
				s.awaitCanLose(1)
				testkit.AtMost(t, "the pause after a crash", s.crash((i+1)%cluster.Size), pauseLimit)
				s.awaitCanLose(1)
			}
			s.finish()
		})
	}
}

// watchLag lets the load run, and returns the largest backlog on the disks and the largest lag in the metrics.
func (s *site) watchLag(duration time.Duration) (measured backlog, reported time.Duration) {
	s.t.Helper()
	const logEvery = 5 * time.Second
	exported, logged := false, s.world.Now()
	for end := logged + duration; s.world.Now() < end; {
		workload.Pause(s.t.Context(), time.Second)
		b, lags := s.largestBacklog(), s.reportedLag()
		if b.work > measured.work {
			measured = b
		}
		for _, lag := range lags {
			exported, reported = true, max(reported, lag)
		}
		if now := s.world.Now(); now-logged >= logEvery {
			median, count := s.ackTime(logged)
			s.t.Logf("%3.0fs: %.0f acknowledgements/s, median %v; backlog %v; reported %v", now.Seconds(), float64(count)/(now-logged).Seconds(), median, b, lags)
			logged = now
		}
	}
	s.t.Logf("largest backlog %v, largest reported lag %v", measured, reported)
	if !exported {
		s.t.Error("no node exports dms_node_replica_lag_seconds")
	}
	return measured, reported
}

// A follower that starts behind never catches up by itself with a leader whose disk is as fast as its own.
func TestARestartedNodeCanTakeOverOnceItIsReady(t *testing.T) {
	s := newSite(t, busyJournals)
	s.setDelays(slow, 0, slow)
	s.crash(0)
	for i := range *crashes {
		b := s.largestBacklog()
		if t.Logf("backlog of the ready node: %v", b); b.work > lagLimit {
			t.Errorf("a node is ready although it is more than %v of work behind", lagLimit)
		}
		testkit.AtMost(t, "the pause after a crash", s.crash((i+1)%cluster.Size), pauseLimit)
	}
	s.finish()
}

func TestAHopelessFollowerIsReportedAndNotWaitedFor(t *testing.T) {
	const node, window = 2, 3 * time.Second
	s := newSite(t, busyJournals)
	s.crash(node) // so that it leads nothing
	s.awaitCanLose(1)
	s.setDelays(fast, node, fast)
	from := s.world.Now()
	workload.Pause(t.Context(), window)
	usual, _ := s.ackTime(from)

	s.setDelays(fast, node, hopeless)
	from = s.world.Now()
	s.awaitReported(node)
	// Waiting for the follower would add 100 ms to the median write.
	s.await(func() error {
		median, count := s.ackTime(s.world.Now() - window)
		if s.world.Now() < from+2*window || count == 0 || median > usual+50*time.Millisecond {
			return fmt.Errorf("%d acknowledgements took a median of %v, and %v before the disk became slow", count, median, usual)
		}
		return nil
	})
	waited := s.world.Now() - from
	t.Logf("acknowledgements are back near their median of %v after %.1fs", usual, waited.Seconds())
	testkit.AtMost(t, "the time until writes are no longer delayed", waited, 20*time.Second)
	s.awaitReported(node)

	from = s.world.Now()
	s.crash(node)
	testkit.AtMost(t, "the time until the node is ready again", s.world.Now()-from, 90*time.Second)
	s.awaitReported(node)

	s.setDelays(0, node, 0)
	s.awaitCanLose(1)
	s.finish()
}

// awaitReported waits until the metrics and the cluster's state both show that a node is behind.
func (s *site) awaitReported(node int) {
	s.t.Helper()
	s.await(func() error {
		if lag := s.reportedLag()[node]; lag <= lagLimit {
			return fmt.Errorf("the reported lag of n%d is %v, and the largest backlog %v", node+1, lag, s.largestBacklog())
		}
		return nil
	})
	s.awaitCanLose(0)
}
