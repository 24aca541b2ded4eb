package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

func TestGroupsShareTheNodeBudgetAndReturnIt(t *testing.T) {
	t.Parallel()
	n := &Node{}
	c := newCoordinator(&Manager{Store: &store.Project{}, node: n}, &store.Queue{Queue: domain.Queue{Ref: domain.QueueRef{Queue: domain.NewQueueID()}}})
	payload := make([]byte, 100_000)
	c.mu.Lock()
	for range 3 * nodeBudget / groupBudget {
		g := c.group(domain.NewGroupID())
		for buf := g.buffer(domain.Live); buf.ReadFrom() < 60; {
			seq := buf.ReadFrom()
			buf.Read(seq, 0, true, 0)
			buf.cacheMessages([]jsclient.Message{{Seq: seq, Payload: payload}})
		}
		if g.evict(); g.cached > groupBudget {
			t.Errorf("a group caches %d bytes", g.cached)
		}
	}
	if got := n.cached.Load(); got > nodeBudget || got < nodeBudget/2 {
		t.Errorf("the node caches %d bytes", got)
	}
	c.mu.Unlock()
	for _, g := range c.groups {
		c.locked(g.sweep)
	}
	if got := n.cached.Load(); got != 0 {
		t.Errorf("idle groups keep %d bytes", got)
	}
}

func TestDeliveryContinuesWhenTheNodeBudgetIsUsedUp(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.node.cached.Add(nodeBudget)
	sent := slices.Repeat([]string{"small", strings.Repeat("x", 300_000)}, 6)
	a.send(t, sent...)
	var got []string
	for len(got) < len(sent) {
		got = append(got, a.await(t, 10).bodies()...)
		a.withLine(func(*readBuffer) {
			if over := a.node.cached.Load() - nodeBudget; over != 0 {
				t.Errorf("%d bytes are cached beyond the budget", over)
			}
		})
	}
	if !slices.Equal(got, sent) {
		t.Error("the messages differ from those sent")
	}
}

func TestEvictedMessagesAreReadAgainInBulk(t *testing.T) {
	t.Parallel()
	const n = 3000
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.node.cached.Add(nodeBudget - freeShare<<20) // leaves 1 MiB for the group
	a.sendKeyed(t, strings.Repeat("k", 1000), n)
	a.await(t, 1)
	a.awaitLine(t, func(buf *readBuffer) bool { return buf.ReadFrom() > n })
	misses := 0
	for left := n - 1; left > 0; left -= len(a.await(t, 10).Messages) {
		a.awaitLine(t, func(buf *readBuffer) bool {
			if next := buf.Next(time.Now().UnixMilli(), 10); len(buf.cache.leading(next)) < len(next) {
				misses++
			}
			return true
		})
	}
	if misses > n/10/2 {
		t.Errorf("%d of %d batches were not cached", misses, n/10)
	}
}
