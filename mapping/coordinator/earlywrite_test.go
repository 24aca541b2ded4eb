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
func (s testNode) pollQuietQueue(t *testing.T, h *Coordinator) <-chan receivedBatch {
	t.Helper()
	polled := make(chan receivedBatch, 1)
	go func() { polled <- s.consume(t, 1, time.Minute) }()
	h.awaitState(t, "the poll waits at an idle coordinator", func() bool {
		g := h.group(s.group)
		return len(polled) > 0 || g.hasPolls() && !g.buffer(domain.Live).reading && !h.writing && h.lazyTimer == nil && len(h.changed) == 0
	})
	h.makeQuiet()
	h.locked(func() { h.group(s.group).ackSpeed.prompt, h.early.attempts = true, 0 })
	return polled
}

func (h *Coordinator) awaitState(t *testing.T, what string, reached func() bool) {
	t.Helper()
	enginetest.Wait(t, func() (problem string) {
		h.locked(func() {
			if !reached() {
				problem = "not yet: " + what
			}
		})
		return problem
	})
}

// blockWriter keeps the writer from beginning another write until release is called.
func (h *Coordinator) blockWriter(t *testing.T) (release func()) {
	blocked, unblock := make(chan struct{}), make(chan struct{})
	h.flush(func(error) { close(blocked); <-unblock })
	<-blocked
	release = sync.OnceFunc(func() { close(unblock) })
	t.Cleanup(release)
	return release
}

func quietCoordinator(t *testing.T, mode domain.Mode) (a, b testNode, h *Coordinator) {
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
			a, b, h := quietCoordinator(t, domain.Normal)
			if sender != "another node" {
				b = a
			}
			enginetest.Wait(t, func() string {
				polled := a.pollQuietQueue(t, h)
				before, release := a.journalEnd(t).Number, h.blockWriter(t)
				b.lookupOf(b.q.Ref.Queue).lastSend.Store(0)
				b.NotifySending(b.q)
				h.awaitState(t, "the early write is due", func() bool { return h.early.running })
				b.send(t, "message")
				h.awaitState(t, "the message is read", func() bool { return len(h.group(a.group).buffer(domain.Live).bodies) == 1 })
				if len(polled) > 0 {
					t.Fatal("the message was delivered before the early write")
				}
				release()
				got := <-polled
				atReceipt := a.journalEnd(t).Number - before
				a.settle(t, got, 0)
				var prompt bool
				h.locked(func() { prompt = h.group(a.group).ackSpeed.prompt })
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
	for name, c := range map[string]struct {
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
			g.buffer(domain.Live).Choose(groupstate.MessageTags{Chosen: 2, MessageTags: []string{"a"}})
		}, false},
		"no poll": {domain.Normal, func(g *servedGroup) { g.cancel(domain.Live, g.polls[domain.Live][0].request.Batch) }, false},
		"a slow consumer": {domain.Normal, func(g *servedGroup) {
			g.ackSpeed.responded.Store(time.Now().Add(-lazyWriteDelay).UnixMilli())
			g.recordSettled(g.buffer(domain.Live))
		}, false},
		"an open window":          {domain.Normal, func(g *servedGroup) { g.h.lastWrite = time.Now().Add(time.Hour) }, false},
		"a window about to close": {domain.Normal, func(g *servedGroup) { g.h.lastWrite, g.h.writeTook = time.Now(), time.Second }, true},
		"write-through":           {domain.Normal, func(g *servedGroup) { g.h.s.n.writeThrough.Add(1) }, false},
		"repeated misses":         {domain.Normal, func(g *servedGroup) { g.h.early.attempts = maxMisses }, false},
		"a retry after misses":    {domain.Normal, func(g *servedGroup) { g.h.early.attempts = retryEvery - 1 }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _, h := quietCoordinator(t, c.mode)
			polled := a.pollQuietQueue(t, h)
			h.blockWriter(t)
			h.locked(func() { c.change(h.group(a.group)) })
			a.NotifySending(a.q)
			h.locked(func() {
				g := h.group(a.group)
				if h.early.running != c.writes {
					t.Errorf("the coordinator writes: %t", h.early.running)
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
	for name, event := range map[string]func(t *testing.T, a, b testNode, h *Coordinator){
		"a takeover":    func(t *testing.T, _, b testNode, _ *Coordinator) { b.takeOver(t) },
		"a handover":    func(_ *testing.T, _, _ testNode, h *Coordinator) { h.handOverNow() },
		"write-through": func(_ *testing.T, a, _ testNode, _ *Coordinator) { a.n.writeThrough.Add(1) },
		"the poll's timeout": func(_ *testing.T, a, _ testNode, h *Coordinator) {
			h.locked(func() {
				g := h.group(a.group)
				g.polls[domain.Live][0].until = time.Now()
				g.serve()
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, h := quietCoordinator(t, domain.Normal)
			polled := a.pollQuietQueue(t, h)
			release := h.blockWriter(t)
			a.NotifySending(a.q)
			a.send(t, "held")
			h.awaitState(t, "the message is read", func() bool { return len(h.group(a.group).buffer(domain.Live).bodies) == 1 })
			event(t, a, b, h)
			release()
			got := <-polled
			if fmt.Sprint(got.bodies()) != "[held]" {
				t.Fatalf("received %v", got.bodies())
			}
			h.end(ErrStopping) // it stores nothing more
			b.send(t, "free")
			if next := b.consume(t, 10, 5*time.Second).bodies(); fmt.Sprint(next) != "[free]" {
				t.Errorf("received %v while a client held the first message", next)
			}
			b.settle(t, got, 0)
			if lost := a.n.LostLeases(); lost != 0 {
				t.Errorf("lost %d leases", lost)
			}
		})
	}
}

func TestShortPollBehindEarlyWriteGetsMessage(t *testing.T) {
	t.Parallel()
	a, _, h := quietCoordinator(t, domain.Normal)
	long, short := a.pollQuietQueue(t, h), make(chan receivedBatch, 1)
	release := h.blockWriter(t)
	a.NotifySending(a.q)
	a.send(t, "1", "2")
	h.awaitState(t, "the messages are read", func() bool { return len(h.group(a.group).buffer(domain.Live).bodies) == 2 })
	go func() { short <- a.consume(t, 1, 0) }()
	h.awaitState(t, "the short poll has arrived", func() bool { return len(short) > 0 || h.group(a.group).buffer(domain.Live).Out() == 2 })
	release()
	if got := fmt.Sprint((<-long).bodies(), (<-short).bodies()); got != "[1] [2]" {
		t.Errorf("the polls received %s", got)
	}
}
