//go:build soak || durability

package outage

import (
	"fmt"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
)

// After a power cut one machine does not come back. A queue that sleeps needs a new stream then, of which that one is to have a replica.
func TestQueuesWakeOnNodesThatWereStartedWithoutAnother(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	q := makeQueues(c.Manager(t, 0), 1)
	if have := holders(t, c); len(have) > 0 {
		t.Fatalf("a queue that was never used has a stream: %v", have)
	}
	c.StopAll(t)
	c.StartAll(t, 2)
	if status := send(c.Manager(t, 0), q.paths[0], 0); status != 201 {
		t.Fatalf("two of three nodes answer the first message of a queue with %d", status)
	}
	q.sent[0]++

	c.Restart(t, 2)
	q.awaitReplicas(t, c)
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	c.Crash(t, 0)
	q.wantAll(t, c.Manager(t, 2))
}

// Nodes that were started after another one was lost have never heard its name.
func TestALostNodeIsRemovedByNodesThatWereStartedWithoutIt(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	q := makeQueues(c.Manager(t, 0), 1)
	q.load(c.Manager(t, 0))()
	c.StopAll(t)
	c.Replace(t, 2, "n4")
	peers := c.Config(2).Cluster.Peers
	for i := range 2 {
		c.Change(t, i, func(o *config.Config) { o.Cluster.Peers = peers })
	}
	c.StartAll(t)
	nodetest.WaitWithin(t, nodetest.Recovery, "the lost member to be listed by name", func() (string, bool) {
		silent := fmt.Sprint(clusterState(t, c, 0).Silent)
		return silent, silent == "[n3]"
	})
	nodetest.WaitWithin(t, nodetest.Recovery, "the lost member to be removed", func() (string, bool) {
		status := operatorAt(t, c, 0).Do("DELETE", "/admin/v1/cluster/members/n3", "", nil)
		return fmt.Sprintf("the answer is %d", status), status == 204
	})
	q.awaitReplicas(t, c)
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	c.Crash(t, 0)
	q.wantAll(t, c.Manager(t, 2))
}
