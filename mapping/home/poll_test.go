package home

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/line"
)

// polls is how many wait at the node's home.
func (s testNode) polls() int {
	h := s.HomeOf(s.q.Ref.Queue)
	if h == nil {
		return 0
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.group(s.group).polls[dms.Live])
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

// The poll of another node ends just when that asks whether it still waits, as one with the default time_wait does.
func TestAPollThatHasEndedTakesNoMessages(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.consume(t, 1, 0) // it is the home from now on
	var polls sync.WaitGroup
	for i := range 100 {
		polls.Go(func() { b.consume(t, 1, aliveWithin-time.Duration(i)*20*time.Microsecond) })
	}
	polls.Wait()
	b.consume(t, 1, 0) // the home has heard all before it
	if n := a.polls(); n > 0 {
		t.Errorf("%d polls wait for nobody", n)
	}
	b.send(t, "1")
	if got := b.consume(t, 1, 10*time.Second).bodies(); len(got) != 1 {
		t.Errorf("the next poll gets %v", got)
	}
}

func TestAPollWaitsOnlyTheRestOfItsTimeAtTheNextHome(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.consume(t, 1, 0)
	var poll sync.WaitGroup
	defer poll.Wait()
	poll.Go(func() { b.consume(t, 1, time.Minute) })
	a.awaitPoll(t)
	a.end()
	b.awaitPoll(t)
	h := b.HomeOf(b.q.Ref.Queue)
	h.mu.Lock()
	left := h.group(b.group).polls[dms.Live][0].want.Wait
	h.mu.Unlock()
	if left >= time.Minute {
		t.Errorf("the poll waits for another %v", left)
	}
	b.send(t, "1")
}

// park has a poll of b wait at a, and returns how that question ends.
func park(t *testing.T, a, b testNode) <-chan error {
	t.Helper()
	a.consume(t, 1, 0)
	b.consume(t, 1, 0) // the nodes hear each other
	ended := make(chan error, 1)
	go func() { // ends with the test
		batch := RandomBatch()
		_, err := askNode(t.Context(), b.Homes, b.q, a.n.Name(), ToConsume, ConsumeRequest{
			Group: b.group, Kind: dms.Live, Batch: batch[:], Most: 1, Wait: time.Minute, AckWait: time.Minute, Labels: line.Labels{Chosen: 1},
		}, "")
		ended <- err
	}()
	a.awaitPoll(t)
	return ended
}

func TestNobodyWaitsForANodeThatIsGone(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	ended := park(t, a, b)
	a.n.otherNodes.Conn.Close()
	if err := <-ended; !errors.Is(err, errNodeGone) {
		t.Errorf("the question ends with %v", err)
	}
}

func TestThePollsOfANodeThatIsGoneTakeNoMessages(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
	park(t, a, b)
	life, cancel := context.WithTimeout(a.n.lifeOf(b.n.Name()), probeFor/2)
	defer cancel()
	b.n.otherNodes.Conn.Close()
	<-life.Done()
	a.send(t, "1")
	if got := a.consume(t, 1, 10*time.Second).bodies(); len(got) != 1 {
		t.Errorf("the next poll gets %v", got)
	}
}
