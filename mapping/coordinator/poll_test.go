package coordinator

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// polls returns the number of polls that wait at the node's coordinator.
func (s testNode) polls() int {
	c := s.CoordinatorOf(s.q.Ref.Queue)
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.group(s.group).polls[domain.Live])
}

func (s testNode) awaitPoll(t *testing.T) {
	t.Helper()
	enginetest.Wait(t, func() string {
		if s.polls() == 0 {
			return "no poll waits"
		}
		return ""
	})
}

// The poll of another node ends just when that node checks its status, as with the default time_wait.
func TestAPollThatHasEndedTakesNoMessages(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.consume(t, 1, 0) // a becomes the coordinator
	var polls sync.WaitGroup
	for i := range 100 {
		polls.Go(func() { b.consume(t, 1, peer.SilenceLimit-time.Duration(i)*20*time.Microsecond) })
	}
	polls.Wait()
	b.consume(t, 1, 0) // the coordinator has processed all earlier requests
	if n := a.polls(); n > 0 {
		t.Errorf("%d polls wait for nobody", n)
	}
	b.send(t, "1")
	if got := b.consume(t, 1, 10*time.Second).bodies(); len(got) != 1 {
		t.Errorf("the next poll gets %v", got)
	}
}

func TestPollKeepsItsDeadlineAfterFailover(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.consume(t, 1, 0)
	var poll sync.WaitGroup
	defer poll.Wait()
	poll.Go(func() { b.consume(t, 1, time.Minute) })
	a.awaitPoll(t)
	a.end()
	b.awaitPoll(t)
	c := b.CoordinatorOf(b.q.Ref.Queue)
	c.mu.Lock()
	left := c.group(b.group).polls[domain.Live][0].request.Wait
	c.mu.Unlock()
	if left >= time.Minute {
		t.Errorf("the poll waits for another %v", left)
	}
	b.send(t, "1")
}

// park makes a poll of b wait at a, and returns a channel for its error.
func park(t *testing.T, a, b testNode) <-chan error {
	t.Helper()
	a.consume(t, 1, 0)
	b.consume(t, 1, 0) // the nodes can now reach each other
	ended := make(chan error, 1)
	go func() { // ends with the test
		batch := NewBatchID()
		_, err := callNode(t.Context(), b.Manager, b.q, a.node.Name(), MethodReceive, ConsumeRequest{
			Group: b.group, Kind: domain.Live, Batch: batch, Limit: 1, Wait: time.Minute, AckWait: time.Minute, TagFilter: groupstate.TagFilter{Revision: 1},
		}, "")
		ended <- err
	}()
	a.awaitPoll(t)
	return ended
}

func TestRequestEndsWhenNodeIsDown(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	ended := park(t, a, b)
	a.control.Close()
	if err := <-ended; !errors.Is(err, peer.ErrNodeDown) {
		t.Errorf("the request ends with %v", err)
	}
}

func TestPollsOfFailedNodeTakeNoMessages(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	park(t, a, b)
	alive, cancel := context.WithTimeout(a.node.peers.WhileAlive(b.node.Name()), 3*peer.SilenceLimit/2)
	defer cancel()
	b.control.Close()
	<-alive.Done()
	a.send(t, "1")
	if got := a.consume(t, 1, 10*time.Second).bodies(); len(got) != 1 {
		t.Errorf("the next poll gets %v", got)
	}
}
