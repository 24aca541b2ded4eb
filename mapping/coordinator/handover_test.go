package coordinator

import (
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
)

// holdLease delivers one message ahead of the journal, and returns before the coordinator has begun to write the lease.
// The writer stays blocked until release is called.
func holdLease(t *testing.T, s testNode) (inFlight receivedBatch, release func()) {
	t.Helper()
	s.send(t, "settled", "held", "free")
	s.settle(t, s.consume(t, 1, 5*time.Second), 0)
	c := s.CoordinatorOf(s.q.Ref.Queue)
	release = c.blockWriter(t)
	c.mu.Lock()
	c.lastWrite = time.Now().Add(time.Hour) // keeps the window for asynchronous leases open
	c.mu.Unlock()
	return s.consume(t, 1, 5*time.Second), release
}

func TestPlannedHandoverKeepsEveryLease(t *testing.T) {
	t.Parallel()
	handOverIf := func(s testNode) { s.CoordinatorOf(s.q.Ref.Queue).handOverIf(func(*Coordinator) bool { return true }) }
	for name, tc := range map[string]struct {
		start    func(testNode)
		sameNode bool
	}{
		"balancing to another node":  {start: handOverIf},
		"balancing to the same node": {start: handOverIf, sameNode: true},
		"shutdown":                   {start: func(s testNode) { s.Store.Stop(ErrStopping); go s.Close() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, next := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
			if tc.sameNode {
				next = a
			}
			inFlight, release := holdLease(t, a)
			c := a.CoordinatorOf(a.q.Ref.Queue)
			tc.start(a)
			// The poll arrives while the lease is unsaved. It must not cause a takeover.
			polled := make(chan receivedBatch, 1)
			go func() { polled <- next.consume(t, 10, 5*time.Second) }()
			enginetest.Wait(t, func() string {
				c.mu.Lock()
				defer c.mu.Unlock()
				if g := c.group(a.group); g.buffer(domain.Live).Out() < 2 && !g.hasPolls() && len(polled) == 0 {
					return "the poll has not arrived"
				}
				return ""
			})
			release()
			if got := fmt.Sprint((<-polled).bodies()); got != "[free]" {
				t.Errorf("received %s while a client held %v", got, inFlight.bodies())
			}
			<-c.writerDone
			next.settle(t, inFlight, 0)
			if lost := a.node.LostLeases(); lost != 0 {
				t.Errorf("lost %d leases", lost)
			}
		})
	}
}

func TestRepeatedHandoversDeliverEachMessageOnce(t *testing.T) {
	t.Parallel()
	const messages = 120
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	for i := range messages {
		a.send(t, fmt.Sprint(i))
	}
	seen := make(map[string]bool)
	for i := 0; len(seen) < messages && !t.Failed(); i++ {
		s := []testNode{a, b}[i/4%2]
		for _, body := range s.consume(t, 1, 5*time.Second).bodies() {
			if seen[body] {
				t.Errorf("message %s was leased twice", body)
			}
			seen[body] = true
		}
		if i%4 == 3 {
			for _, c := range append(a.node.AllCoordinators(), b.node.AllCoordinators()...) {
				c.handOverIf(func(*Coordinator) bool { return true })
				<-c.base.Done()
			}
		}
	}
	if lost := a.node.LostLeases() + b.node.LostLeases(); lost != 0 {
		t.Errorf("lost %d leases", lost)
	}
}

func TestFencedCoordinatorCountsUnsavedLeases(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	_, release := holdLease(t, a)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	b.takeOver(t)
	release()
	<-c.writerDone
	if lost := a.node.LostLeases(); lost != 1 {
		t.Errorf("counted %d lost leases, want 1", lost)
	}
}

func TestStoppingNodeDoesNotBecomeCoordinator(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.Store.Stop(ErrStopping)
	a.Store.Finish()
	batch := NewBatchID()
	if _, err := Call(t.Context(), a.Manager, a.q, MethodCancel, Batch{Group: a.group, Kind: domain.Live, Batch: batch}); err != ErrStopping {
		t.Errorf("got %v, want ErrStopping", err)
	}
	if _, seq, err := a.lastPage(t.Context(), a.q.Ref.Queue); err != nil || seq != 0 {
		t.Errorf("the journal has page %d: %v", seq, err)
	}
}
