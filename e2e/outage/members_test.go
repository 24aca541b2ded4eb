//go:build soak || durability

package outage

import (
	"fmt"
	"sync"
	"testing"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// loaded sends messages through a node until it is stopped, and counts those that were
// answered as stored. What is not is repeated under the same key.
type loaded struct {
	stop chan struct{}
	work sync.WaitGroup
	n    int
}

func load(via *nodetest.Caller, queue string) *loaded { return loadFrom(via, queue, 0) }

// loadFrom goes on with what an earlier load has sent.
func loadFrom(via *nodetest.Caller, queue string, sent int) *loaded {
	l := &loaded{stop: make(chan struct{}), n: sent}
	l.work.Go(func() { // ends through stop
		for {
			select {
			case <-l.stop:
				return
			default:
			}
			if send(via, queue, l.n) == 201 {
				l.n++
			}
		}
	})
	return l
}

// end stops the load and returns how many messages are stored.
func (l *loaded) end() int {
	close(l.stop)
	l.work.Wait()
	return l.n
}

// A node that lost its disk comes back under its name with an empty folder.
func TestALostNodeIsReplacedUnderLoad(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	via := func(i int) *nodetest.Caller { return c.Manager(t, i) }
	queue, group := via(0).CreateQueue()
	store(via(0), queue, 1_000_000, 1_000_050)
	sending := load(via(0), queue)
	c.Crash(t, 2)
	c.Lose(t, 2)
	waitVerdict(t, c, 0, "2 of 3, can lose none")
	c.Restart(t, 2)
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	sent := sending.end()
	if sent == 0 {
		t.Error("nothing was stored while a node was replaced")
	}
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	c.Stop(t, 1)
	wantAll(t, via(2), group, sent, 50)
}

// A node that is lost for good is replaced by one of another name, and then forgotten.
func TestANodeOfAnotherNameTakesTheLostOnesPlace(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	via := func(i int) *nodetest.Caller { return c.Manager(t, i) }
	operator := func(i int) *nodetest.Caller { return operatorAt(t, c, i) }
	queue, group := via(0).CreateQueue()
	store(via(0), queue, 1_000_000, 1_000_050)
	if status := operator(0).Do("DELETE", "/admin/v1/cluster/members/n3", "", nil); status != 400 {
		t.Errorf("a member that runs is removed: %d", status)
	}
	sending := load(via(0), queue)
	c.Crash(t, 2)
	waitVerdict(t, c, 0, "2 of 3, can lose none")
	if status := operator(0).Do("DELETE", "/admin/v1/cluster/members/n3", "", nil); status != 400 {
		t.Errorf("a member is removed that nobody has taken the place of: %d", status)
	}
	c.Replace(t, 2, "n4")
	c.Restart(t, 2)
	nodetest.WaitWithin(t, nodetest.Recovery, "the lost member to be removed", func() (string, bool) {
		status := operator(0).Do("DELETE", "/admin/v1/cluster/members/n3", "", nil)
		return fmt.Sprintf("the answer is %d, %+v", status, clusterState(t, c, 0)), status == 204
	})
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	sent := sending.end()
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	nodetest.WaitWithin(t, nodetest.Recovery, "a member that never was not to be found", func() (string, bool) {
		status := operator(0).Do("DELETE", "/admin/v1/cluster/members/n9", "", nil)
		return fmt.Sprintf("the answer is %d", status), status == 404 // 400 while a member is behind
	})
	c.Stop(t, 1)
	wantAll(t, via(2), group, sent, 50)
}

// operatorAt calls a node as an operator.
func operatorAt(t *testing.T, c *nodetest.Cluster, i int) *nodetest.Caller {
	t.Helper()
	project := c.AccessKey(0).Project
	o := nodetest.NewCaller(t, c.URL(t, i), project, c.Token(t, project, tenancy.Operator))
	o.Base = c.URL(t, i)
	return o
}

// wantAll consumes what load has sent, and some more from a million on.
func wantAll(t *testing.T, via *nodetest.Caller, group string, sent, more int) {
	t.Helper()
	got := drain(t, via, group, sent+more)
	for n := range sent {
		if got[n] == 0 {
			t.Errorf("message %d of %d is lost", n, sent)
		}
	}
	for n := range more {
		if got[1_000_000+n] == 0 {
			t.Errorf("message %d is lost", 1_000_000+n)
		}
	}
}
