//go:build soak || durability

package outage

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/node"
	"dms/deploy/node/nodetest"
)

// queues are queues with a group each, and how many messages were stored in each.
type queues struct {
	paths, groups []string
	sent          []int
}

func makeQueues(via *nodetest.Caller, n int) (q queues) {
	via.T.Helper()
	for i := range n {
		var made nodetest.Created
		via.Must(201, "POST", "/queues", fmt.Sprintf(`{"name":"q%d"}`, i), &made)
		var g struct{ Groups []nodetest.Created }
		via.Must(201, "POST", "/queues/"+made.ID+"/groups", `{"groups":[{"name":"g"}]}`, &g)
		q.paths = append(q.paths, "/queues/"+made.ID)
		q.groups = append(q.groups, "/queues/"+made.ID+"/groups/"+g.Groups[0].ID)
	}
	q.sent = make([]int, n)
	return q
}

// load sends to all queues, one after the other, until the returned function is called and each has taken a message.
func (q *queues) load(via *nodetest.Caller) (end func()) {
	stop := make(chan struct{})
	var stopped time.Time
	var work sync.WaitGroup
	work.Go(func() {
		for i := 0; ; i = (i + 1) % len(q.paths) {
			select {
			case <-stop:
				if stopped.IsZero() {
					stopped = time.Now()
				}
				if !slices.Contains(q.sent, 0) || time.Since(stopped) > nodetest.Recovery {
					return
				}
			default:
			}
			if send(via, q.paths[i], q.sent[i]) == 201 {
				q.sent[i]++
			}
		}
	})
	return func() { close(stop); work.Wait() }
}

// wantAll consumes what was sent to each queue.
func (q *queues) wantAll(t *testing.T, via *nodetest.Caller) {
	t.Helper()
	for i, group := range q.groups {
		got := drain(t, via, group, q.sent[i])
		for n := range q.sent[i] {
			if got[n] == 0 {
				t.Errorf("message %d of queue %d is lost", n, i)
			}
		}
	}
}

// holders says which members have a replica of each queue's stream.
func holders(t *testing.T, c *nodetest.Cluster) map[string][]string {
	t.Helper()
	all := make(map[string][]string)
	for _, m := range c.Running() {
		have, err := m.Replicas()
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range have {
			if strings.HasPrefix(r.Stream, "q_") {
				all[r.Stream] = append(all[r.Stream], m.Name())
			}
		}
	}
	return all
}

// awaitReplicas returns when all queues have been used and have three replicas.
func (q *queues) awaitReplicas(t *testing.T, c *nodetest.Cluster) {
	t.Helper()
	nodetest.WaitWithin(t, nodetest.Recovery, "three replicas of each queue", func() (string, bool) {
		all := holders(t, c)
		whole := 0
		for _, members := range all {
			if len(members) == 3 {
				whole++
			}
		}
		return fmt.Sprint(all), whole == len(q.paths)
	})
}

// Replicas move to a node that is added, and away from one that leaves. Meanwhile every message has three.
func TestNodesJoinAndLeaveUnderLoad(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	q := makeQueues(c.Manager(t, 1), 12)
	end := q.load(c.Manager(t, 1))
	q.awaitReplicas(t, c)
	added := c.Add(t, "n4")
	c.Restart(t, added)
	nodetest.WaitWithin(t, nodetest.Recovery, "replicas on the new node", func() (string, bool) {
		here := 0
		for _, members := range threeEach(t, c) {
			if strings.Contains(strings.Join(members, " "), "n4") {
				here++
			}
		}
		return fmt.Sprintf("%d are there", here), here >= 6
	})
	operator := operatorAt(t, c, 1)
	for _, again := range []string{"first", "repeated"} {
		if status := operator.Do("POST", "/admin/v1/cluster/members/n1/retire", "", nil); status != 204 {
			t.Fatalf("the %s request to retire a node is answered %d", again, status)
		}
	}
	if status := operator.Do("POST", "/admin/v1/cluster/members/n2/retire", "", nil); status != 400 {
		t.Errorf("a node is retired without which too few are left: %d", status)
	}
	leaves := c.Node(t, 0).Failed()
	for left := false; !left; {
		threeEach(t, c)
		select {
		case err := <-leaves:
			if !strings.Contains(err.Error(), "has left the cluster") {
				t.Fatal(err)
			}
			left = true
		case <-time.After(100 * time.Millisecond):
		case <-t.Context().Done():
			t.Fatal("the node does not leave")
		}
	}
	c.Stop(t, 0)
	waitVerdict(t, c, 1, "3 of 3, can lose 1")
	end()
	q.wantAll(t, c.Manager(t, 2))

	// It is refused when it comes back, also with an empty disk.
	refused := func(what string) {
		n, err := node.New(t.Context(), c.Config(0), slog.New(slog.DiscardHandler))
		if err == nil {
			err = n.Start(t.Context())
			if stopped := n.Stop(t.Context()); stopped != nil {
				t.Error(stopped)
			}
		}
		if err == nil || !strings.Contains(err.Error(), "has left the cluster") {
			t.Errorf("%s: a node that has left starts: %v", what, err)
		}
	}
	refused("as it was")
	c.Lose(t, 0)
	refused("with an empty disk")
	waitVerdict(t, c, 1, "3 of 3, can lose 1")
}

// threeEach fails the test if a queue has fewer than three replicas.
func threeEach(t *testing.T, c *nodetest.Cluster) map[string][]string {
	t.Helper()
	all := holders(t, c)
	for stream, members := range all {
		if len(members) < 3 {
			t.Fatalf("stream %s is only on %v", stream, members)
		}
	}
	return all
}

// Who has one machine gets three replicas on it, and three nodes later, with all that is stored.
func TestOneMachineGrowsToThreeNodes(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.StartNodes(t, 1)
	waitVerdict(t, c, 0, "one machine: no redundancy if its disks are lost")
	q := makeQueues(c.Manager(t, 0), 2)
	end := q.load(c.Manager(t, 0))
	nodetest.WaitWithin(t, nodetest.Recovery, "the replicas to be compared", func() (string, bool) {
		s := clusterState(t, c, 0).Nodes[0].Scrub
		return fmt.Sprintf("%+v", s), s != nil && s.Comparisons > 0
	})
	threeEach(t, c)
	end()
	c.StopAll(t)
	c.StartAll(t)
	consumed := drain(t, c.Manager(t, 0), q.groups[0], 1)
	c.StopAll(t)

	c.Grow(t)
	c.StartAll(t)
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	rest := drain(t, c.Manager(t, 2), q.groups[0], q.sent[0]-len(consumed))
	for n := range q.sent[0] {
		if consumed[n]+rest[n] != 1 {
			t.Errorf("message %d came %d times before, and %d times after", n, consumed[n], rest[n])
		}
	}
	q.groups, q.sent = q.groups[1:], q.sent[1:]
	q.wantAll(t, c.Manager(t, 1))
}
