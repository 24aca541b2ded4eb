//go:build soak

package engine_test

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/tenancy/base/testkit"

	"github.com/nats-io/nats-server/v2/server"
)

// Without the workaround, a rejoining server leaves streams leaderless for seconds, and either of its peers may win
// them.
func TestLeadersAreReelectedWhenAHungPeerRejoins(t *testing.T) {
	const streams = 24
	c := startProcessCluster(t)
	c.createLedBy(t, streams, engine.LocalName(0))
	for i := range streams {
		c.awaitCurrent(t, i)
	}
	// Retry, because the resumed server sometimes does not campaign, and then no leader steps down.
	for before, tries := c.terms(t), 0; c.terms(t) == before && tries < 3; tries++ {
		c.hang(t, streams)
		begin := time.Now()
		for i := range streams {
			c.awaitCurrent(t, i)
		}
		t.Logf("after %v all replicas are current, and %d terms have passed", time.Since(begin), c.terms(t)-before)
	}
	kept := 0
	for i := range streams {
		if c.members[0].LeadsStream(c.account, streamName(i)) {
			kept++
		}
	}
	if kept < streams*3/4 {
		testkit.Slow(t, "%d of %d streams have the leader that they had", kept, streams)
	}
}

// Two servers suspect each other while both reach the third. Without the workaround, streams whose leader changed
// meanwhile are leaderless for 4 to 9 s.
func TestStreamsHaveLeadersSoonAfterAPartialPartition(t *testing.T) {
	const streams = 24
	c := startProcessCluster(t)
	c.createLedBy(t, streams, engine.LocalName(0))
	for i := range streams {
		c.awaitCurrent(t, i)
	}
	before := c.terms(t)
	enginetest.Wait(t, func() string { // retry, because newly started servers suspect no peer
		c.breakRoutes(t)
		c.awaitRoute(t, 1, true)
		if c.terms(t) == before {
			return "nobody has asked for votes"
		}
		return ""
	})
	type term struct {
		group  string
		number uint64
	}
	leaderless := make(map[term]time.Time) // when each term was first seen without a leader
	var longest time.Duration
	enginetest.Wait(t, func() (differs string) {
		first := c.raftGroups(t, 0)
		for name, group := range c.raftGroups(t, 1) {
			if group.Leader == "" || group.Leader != first[name].Leader || group.Term != first[name].Term {
				differs = "the two members do not follow one leader in " + name
			}
			if group.Leader != "" {
				continue
			}
			if since, seen := leaderless[term{name, group.Term}]; !seen {
				leaderless[term{name, group.Term}] = time.Now()
			} else {
				longest = max(longest, time.Since(since))
			}
		}
		return differs
	})
	testkit.AtMost(t, "the longest term without a leader", longest, 3*time.Second)
	each(streams, func(i int) {
		enginetest.Wait(t, func() string {
			if _, ok := c.publish(t.Context(), i, "x"); !ok {
				return fmt.Sprintf("stream %d takes no writes", i)
			}
			return ""
		})
	})
}

// breakRoutes closes the routes between the first two servers. It repeats until none is left, since some may be
// connecting.
func (c *processCluster) breakRoutes(t *testing.T) {
	t.Helper()
	enginetest.Wait(t, func() string {
		if err := c.members[0].BreakRoutes(c.members[1]); err != nil {
			t.Fatal(err)
		}
		if names, _ := c.members[0].Neighbours(); slices.Contains(names, engine.LocalName(1)) {
			return "the two members have a route still"
		}
		return ""
	})
}

// awaitRoute waits until the first server is connected to the given peer or, if there is false, disconnected from it.
func (c *processCluster) awaitRoute(t *testing.T, member int, there bool) {
	t.Helper()
	enginetest.Wait(t, func() string {
		if names, _ := c.members[0].Neighbours(); slices.Contains(names, engine.LocalName(member)) != there {
			return fmt.Sprintf("the first member has routes to %v", names)
		}
		return ""
	})
}

// hang pauses the third server until all its election timers have expired, and writes to every stream meanwhile.
func (c *processCluster) hang(t *testing.T, streams int) {
	t.Helper()
	const longestElection = 9 * time.Second
	if err := c.process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	due := time.Now().Add(longestElection)
	enginetest.Wait(t, func() string {
		for i := range streams {
			if _, ok := c.publish(t.Context(), i, "x"); !ok {
				return fmt.Sprintf("stream %d takes no writes", i)
			}
		}
		if time.Now().Before(due) {
			return "the member has not hung for long enough"
		}
		return ""
	})
	if err := c.process.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
}

// awaitCurrent waits until a stream has a leader and all its followers have caught up.
func (c *processCluster) awaitCurrent(t *testing.T, stream int) {
	t.Helper()
	enginetest.Wait(t, func() string {
		s, err := c.js.Stream(t.Context(), streamName(stream))
		if err != nil {
			return err.Error()
		}
		cluster := s.CachedInfo().Cluster
		for _, r := range cluster.Replicas {
			if !r.Current || r.Lag > 0 {
				return fmt.Sprintf("%s is behind in stream %d", r.Name, stream)
			}
		}
		if cluster.Leader == "" {
			return fmt.Sprintf("stream %d has no leader", stream)
		}
		return ""
	})
}

// terms returns the sum of the Raft terms of all streams.
func (c *processCluster) terms(t *testing.T) (sum uint64) {
	t.Helper()
	for _, group := range c.raftGroups(t, 0) {
		sum += group.Term
	}
	return sum
}

// raftGroups returns the state of the streams' Raft groups on one server.
func (c *processCluster) raftGroups(t *testing.T, member int) map[string]server.RaftzGroup {
	t.Helper()
	all, err := c.members[member].Raftz(c.account)
	if err != nil {
		t.Fatal(err)
	}
	return all[c.account]
}
