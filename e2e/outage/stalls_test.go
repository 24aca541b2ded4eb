//go:build soak || durability

package outage

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/deploy/engine"
	"dms/deploy/node/nodetest"
)

// After a power cut of all nodes none may hold what the snapshots of a stream say,
// since files were removed whose successors were not synced. No member could lead it then.
func TestAStreamThatNoMemberCouldLeadGoesOn(t *testing.T) {
	t.Parallel() // it waits more than it works
	stallAndGoOn(t, nodetest.Size)
}

// Two that are stalled do not vote for a third one whose Raft log is shorter.
func TestAStreamGoesOnWhoseOnlyWholeReplicaIsBehind(t *testing.T) {
	t.Parallel()
	stallAndGoOn(t, nodetest.Size-1)
}

// stallAndGoOn takes their messages from the first replicas of a queue. The others have stopped before these were sent.
func stallAndGoOn(t *testing.T, stalled int) {
	t.Helper()
	c := nodetest.Start(t)
	via := func(i int) *nodetest.Caller { return c.Manager(t, i) }
	queue, group := via(0).CreateQueue()
	for i := stalled; i < nodetest.Size; i++ {
		store(via(0), queue, 0, 1) // so that there is a stream
		via(0).Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
		nodetest.WaitWithin(t, nodetest.Recovery, "an empty replica", func() (string, bool) {
			all, err := c.Server(t, i).Replicas()
			return fmt.Sprint(all, err), slices.ContainsFunc(all, func(r engine.Replica) bool { return strings.HasPrefix(r.Stream, "q_") && r.First == 2 })
		})
		c.Stop(t, i)
	}
	store(via(0), queue, 0, 50)
	drain(t, via(0), group, 50)
	c.StopAll(t)
	for i := range stalled {
		emptyReplica(t, c, i)
	}
	c.StartAll(t)
	awaitRestarts(t, c)
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	for i := range nodetest.Size {
		i := 1_000 + i
		nodetest.WaitWithin(t, nodetest.Recovery, "a send", func() (string, bool) {
			status := send(via(i%nodetest.Size), queue, i)
			return fmt.Sprintf("the answer is %d", status), status == 201
		})
	}
	var metrics string
	for i := range stalled {
		_, text := getAdmin(t, c, i, "/metrics")
		metrics += text
	}
	if !regexp.MustCompile(`(?m)^dms_node_gap_skipped_timestamp_seconds\S* [1-9]`).MatchString(metrics) {
		t.Error("no node reports the skipped gap in its metrics")
	}
	for n, times := range drain(t, via(1), group, nodetest.Size) {
		if n < 1_000 || times != 1 {
			t.Errorf("message %d comes %d times", n, times)
		}
	}
	purgeUnderEachLeader(t, c, queue)
}

// A replica that is stuck in recovery mode does not wait indefinitely for a node that is down.
func TestStuckLeaderRestartsWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	const down = nodetest.Size
	c := nodetest.StartNodes(t, nodetest.Size+1)
	c.Stop(t, down)
	queue, _ := c.Manager(t, 0).CreateQueue()
	store(c.Manager(t, 0), queue, 0, 50)
	nodetest.WaitWithin(t, nodetest.Recovery, "three complete replicas", func() (string, bool) {
		return "one is behind", !slices.ContainsFunc(c.Running(), func(m *engine.Server) bool { return queueReplica(m).Last != 50 })
	})
	c.StopAll(t)
	for i := range nodetest.Size {
		emptyReplica(t, c, i)
	}
	c.StartAll(t, down)
	purgeUnderEachLeader(t, c, queue)
}

// awaitRestarts waits until all members are running, and none needs another restart.
func awaitRestarts(t *testing.T, c *nodetest.Cluster) {
	t.Helper()
	nodetest.WaitWithin(t, nodetest.Recovery, "the last restart", func() (string, bool) {
		running := c.Running()
		for _, m := range running {
			if stuck, err := m.StuckInRecovery(); len(stuck) > 0 || err != nil || m.Serving() != nil {
				return fmt.Sprint(m.Name(), stuck, err), false
			}
		}
		return "a member is down", len(running) == nodetest.Size
	})
}

// emptyReplica deletes the messages of the only queue on a stopped node, and keeps its Raft log.
func emptyReplica(t *testing.T, c *nodetest.Cluster, node int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(c.DataDir(node), "member", "store", "jetstream", "*", "streams", "q_*", "msgs", "*"))
	if len(files) == 0 {
		t.Fatalf("node %d has no message files: %v", node, err)
	}
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

// purgeUnderEachLeader requires that each of the first three nodes replies to a purge while it leads the only queue. A replica in
// recovery mode does not.
func purgeUnderEachLeader(t *testing.T, c *nodetest.Cluster, queue string) {
	t.Helper()
	for i := range nodetest.Size {
		nodetest.WaitWithin(t, nodetest.Recovery, fmt.Sprint("a purge while node ", i, " leads"), func() (string, bool) {
			leader, replica := queueLeader(c)
			if leader == nil {
				return "the queue has no leader", false
			}
			if !slices.Contains(c.Node(t, i).Members(), leader) {
				return fmt.Sprint(leader.Name(), " leads; step down: ", leader.StepDown(replica.Account, replica.Stream)), false
			}
			caller := c.Manager(t, i)
			sent := caller.Do("POST", queue+"/messages", `{"messages":[{"body":{"n":0}}]}`, nil)
			purged := caller.Do("POST", queue+"/purge", `{"source":"queue"}`, nil)
			after, _ := queueLeader(c)
			return fmt.Sprintf("send %d, purge %d", sent, purged), sent == 201 && purged == 200 && after == leader
		})
	}
}

// queueLeader returns the member that leads the only queue, or nil.
func queueLeader(c *nodetest.Cluster) (*engine.Server, engine.Replica) {
	for _, m := range c.Running() {
		if r := queueReplica(m); r.Led {
			return m, r
		}
	}
	return nil, engine.Replica{}
}

// queueReplica returns the member's replica of the only queue, or the zero value.
func queueReplica(m *engine.Server) engine.Replica {
	all, _ := m.Replicas() // a member that is restarting has none
	for _, r := range all {
		if strings.HasPrefix(r.Stream, "q_") {
			return r
		}
	}
	return engine.Replica{}
}
