package coordinator

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// pollQuietQueue starts a long poll of a consumer that has acknowledged promptly, and returns once it waits at an idle coordinator.
func (s testNode) pollQuietQueue(t *testing.T, c *Coordinator) <-chan receivedBatch {
	t.Helper()
	polled := make(chan receivedBatch, 1)
	go func() { polled <- s.consume(t, 1, time.Minute) }()
	c.awaitState(t, "the poll waits at an idle coordinator", func() bool {
		g := c.group(s.group)
		return len(polled) > 0 || g.hasPolls() && !g.buffer(domain.Live).ahead.running && !c.writing && c.lazyTimer == nil && len(c.changed) == 0
	})
	c.makeQuiet()
	c.locked(func() { c.group(s.group).ackSpeed.prompt, c.early.attempts = true, 0 })
	return polled
}

func (c *Coordinator) awaitState(t *testing.T, what string, reached func() bool) {
	t.Helper()
	enginetest.Wait(t, func() (problem string) {
		c.locked(func() {
			if !reached() {
				problem = "not yet: " + what
			}
		})
		return problem
	})
}

// blockWriter keeps the writer from beginning another write until release is called.
func (c *Coordinator) blockWriter(t *testing.T) (release func()) {
	blocked, unblock := make(chan struct{}), make(chan struct{})
	c.flush(func(error) { close(blocked); <-unblock })
	<-blocked
	release = sync.OnceFunc(func() { close(unblock) })
	t.Cleanup(release)
	return release
}

func quietCoordinator(t *testing.T, mode domain.Mode) (a, b testNode, c *Coordinator) {
	t.Helper()
	a, b = twoNodes(t, domain.NewQueue{Mode: mode})
	a.takeOver(t)
	return a, b, a.CoordinatorOf(a.q.Ref.Queue)
}

// A starved machine can miss the 100 ms, so the test repeats until one message takes the intended path.
func TestQuietQueueDeliversWithoutWriteAfterSend(t *testing.T) {
	t.Parallel()
	for _, sender := range []string{"the coordinator's node", "another node"} {
		t.Run(sender, func(t *testing.T) {
			t.Parallel()
			a, b, c := quietCoordinator(t, domain.Normal)
			if sender != "another node" {
				b = a
			}
			enginetest.Wait(t, func() string {
				polled := a.pollQuietQueue(t, c)
				before, release := a.journalEnd(t).Number, c.blockWriter(t)
				b.lookupOf(b.q.Ref.Queue).lastSend.Store(0)
				b.NotifySending(b.q)
				c.awaitState(t, "the early write is due", func() bool { return c.early.running })
				b.send(t, "message")
				c.awaitState(t, "the message is read", func() bool { return len(c.group(a.group).buffer(domain.Live).cache.bodies) == 1 })
				if len(polled) > 0 {
					t.Fatal("the message was delivered before the early write")
				}
				release()
				got := <-polled
				atReceipt := a.journalEnd(t).Number - before
				a.settle(t, got, 0)
				var prompt bool
				c.locked(func() { prompt = c.group(a.group).ackSpeed.prompt })
				if all := a.journalEnd(t).Number - before; atReceipt != 1 || all != 2 || !prompt {
					return fmt.Sprintf("%d pages until the receipt and %d in all, want 1 and 2; prompt: %t", atReceipt, all, prompt)
				}
				return ""
			})
		})
	}
}

func TestEarlyWriteNeedsPollThatGains(t *testing.T) {
	t.Parallel()
	route := func(r domain.Routing) func(*servedGroup) {
		return func(g *servedGroup) { g.setRoute(1, r, nil) }
	}
	for name, tc := range map[string]struct {
		mode   domain.Mode
		change func(*servedGroup)
		writes bool
	}{
		"a prompt consumer": {domain.Normal, func(*servedGroup) {}, true},
		"a removed policy":  {domain.Normal, route(domain.Routing{}), true},
		"a FIFO queue":      {domain.FIFO, func(*servedGroup) {}, false},
		"a policy":          {domain.Normal, route(domain.Routing{Delivery: domain.DeliveryPolicy{MaxInFlight: 1}}), false},
		"a filter":          {domain.Normal, route(domain.Routing{Filter: "true"}), false},
		"tags": {domain.Normal, func(g *servedGroup) {
			g.buffer(domain.Live).SetTagFilter(groupstate.TagFilter{Revision: 2, Tags: []string{"a"}})
		}, false},
		"no poll": {domain.Normal, func(g *servedGroup) { g.cancel(domain.Live, g.polls[domain.Live][0].request.Batch) }, false},
		"a slow consumer": {domain.Normal, func(g *servedGroup) {
			g.ackSpeed.responded.Store(time.Now().Add(-lazyWriteDelay).UnixMilli())
			g.recordSettled(g.buffer(domain.Live))
		}, false},
		"an open window":          {domain.Normal, func(g *servedGroup) { g.coord.lastWrite = time.Now().Add(time.Hour) }, false},
		"a window about to close": {domain.Normal, func(g *servedGroup) { g.coord.lastWrite, g.coord.writeTook = time.Now(), time.Second }, true},
		"write-through":           {domain.Normal, func(g *servedGroup) { g.coord.node.writeThrough.Add(1) }, false},
		"repeated misses":         {domain.Normal, func(g *servedGroup) { g.coord.early.attempts = maxMisses }, false},
		"a retry after misses":    {domain.Normal, func(g *servedGroup) { g.coord.early.attempts = retryEvery - 1 }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _, c := quietCoordinator(t, tc.mode)
			polled := a.pollQuietQueue(t, c)
			c.blockWriter(t)
			c.locked(func() { tc.change(c.group(a.group)) })
			a.NotifySending(a.q)
			c.locked(func() {
				g := c.group(a.group)
				if c.early.running != tc.writes {
					t.Errorf("the coordinator writes: %t", c.early.running)
				}
				if g.hasPolls() {
					g.cancel(domain.Live, g.polls[domain.Live][0].request.Batch)
				}
			})
			<-polled
		})
	}
}

// Whatever happens while a message waits for the early write, exactly one client gets it, and can acknowledge it.
func TestEventsDuringEarlyWriteLeaseMessageOnce(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(t *testing.T, a, b testNode, c *Coordinator){
		"a takeover":    func(t *testing.T, _, b testNode, _ *Coordinator) { b.takeOver(t) },
		"a handover":    func(_ *testing.T, _, _ testNode, c *Coordinator) { c.handOverNow() },
		"write-through": func(_ *testing.T, a, _ testNode, _ *Coordinator) { a.node.writeThrough.Add(1) },
		"the poll's timeout": func(_ *testing.T, a, _ testNode, c *Coordinator) {
			c.locked(func() {
				g := c.group(a.group)
				g.polls[domain.Live][0].until = time.Now()
				g.serve()
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, c := quietCoordinator(t, domain.Normal)
			polled := a.pollQuietQueue(t, c)
			release := c.blockWriter(t)
			a.NotifySending(a.q)
			a.send(t, "held")
			c.awaitState(t, "the message is read", func() bool { return len(c.group(a.group).buffer(domain.Live).cache.bodies) == 1 })
			event(t, a, b, c)
			release()
			got := <-polled
			if fmt.Sprint(got.bodies()) != "[held]" {
				t.Fatalf("received %v", got.bodies())
			}
			c.end(ErrStopping) // it stores nothing more
			b.send(t, "free")
			if next := b.consume(t, 10, 5*time.Second).bodies(); fmt.Sprint(next) != "[free]" {
				t.Errorf("received %v while a client held the first message", next)
			}
			b.settle(t, got, 0)
			if lost := a.node.LostLeases(); lost != 0 {
				t.Errorf("lost %d leases", lost)
			}
		})
	}
}

func TestShortPollBehindEarlyWriteGetsMessage(t *testing.T) {
	t.Parallel()
	a, _, c := quietCoordinator(t, domain.Normal)
	long, short := a.pollQuietQueue(t, c), make(chan receivedBatch, 1)
	release := c.blockWriter(t)
	a.NotifySending(a.q)
	a.send(t, "1", "2")
	c.awaitState(t, "the messages are read", func() bool { return len(c.group(a.group).buffer(domain.Live).cache.bodies) == 2 })
	go func() { short <- a.consume(t, 1, 0) }()
	c.awaitState(t, "the short poll has arrived", func() bool { return len(short) > 0 || c.group(a.group).buffer(domain.Live).Out() == 2 })
	release()
	if got := fmt.Sprint((<-long).bodies(), (<-short).bodies()); got != "[1] [2]" {
		t.Errorf("the polls received %s", got)
	}
}
