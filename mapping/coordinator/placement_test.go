package coordinator

import (
	"strings"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// spareServer is the NATS server that neither test node is connected to.
const spareServer = 2

func (s testNode) placeDurableOnSpareServer(t *testing.T) {
	t.Helper()
	enginetest.Wait(t, func() string {
		if err := s.durable().Create(t.Context(), true); err != nil {
			return err.Error()
		}
		if on := s.awaitDurable(t, anyDurable).Cluster.Leader; on != engine.LocalName(spareServer) {
			return "the consumer is on " + on
		}
		return ""
	})
}

// attractDurable passes large messages until the group's consumer is on this node, and returns the last sequence.
func (s testNode) attractDurable(t *testing.T) (last uint64) {
	t.Helper()
	body := strings.Repeat("x", busyLoad/20)
	enginetest.Wait(t, func() string {
		last = s.store(t, body, 5)
		s.expect(t, body, last-4, last)
		var here bool
		s.awaitLine(t, func(buf *readBuffer) bool {
			p := &buf.group.feed.placement
			here, p.notBefore = p.here, time.Time{} // a move may miss by chance
			return true
		})
		if !here {
			return "the consumer is on another node"
		}
		return ""
	})
	s.awaitDurable(t, func(c jetstream.ConsumerInfo) bool {
		return c.Cluster.Leader == s.Store.Account.Conn.ConnectedServerName()
	})
	return last
}

func TestTheConsumerOfABusyGroupFollowsItsCoordinator(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.placeDurableOnSpareServer(t)
	a.attractDurable(t)
	a.passThroughDurable(t, "x")

	first := a.CoordinatorOf(a.q.Ref.Queue)
	first.handOverNow()
	<-first.writerDone
	b.attractDurable(t)
	b.passThroughDurable(t, "x")
}

// A paused consumer delivers nothing, like one on a replica that is far behind.
func TestAConsumerThatStallsHereIsReplacedAndDoesNotReturnAtOnce(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.attractDurable(t)
	if _, err := a.Store.JS.PauseConsumer(t.Context(), a.durable().Stream, a.durable().Name, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.Paused })
	paused := time.Now()
	first := a.store(t, "x", 1)
	b.expect(t, "x", first, a.store(t, "x", 50))
	a.passThroughDurable(t, "x")
	a.awaitLine(t, func(buf *readBuffer) bool {
		p := buf.group.feed.placement
		return !p.here && p.notBefore.After(paused.Add(firstMovePause))
	})
}

func TestOnlyABusyGroupMovesItsConsumer(t *testing.T) {
	var p placement
	now := time.Now()
	if p.recordDelivered(make([]jsclient.Message, 100)); p.wantsMove(now) {
		t.Error("100 empty messages cause a move")
	}
	if p.recordDelivered(make([]jsclient.Message, 500)); !p.wantsMove(now) {
		t.Error("600 empty messages cause no move")
	}
	if p.recordMove(true, now); p.wantsMove(now.Add(time.Hour)) {
		t.Error("a consumer that is here is moved again")
	}
}

func TestMovesThatFailOrDoNotLastBecomeRare(t *testing.T) {
	for name, move := range map[string]func(*placement, time.Time){
		"no replica here":       func(p *placement, now time.Time) { p.recordMove(false, now) },
		"a faulty replica here": func(p *placement, now time.Time) { p.recordMove(true, now); p.recordReplaced(now) },
	} {
		p, start, moves := placement{load: busyLoad}, time.Now(), 0
		for now := start; now.Sub(start) < time.Hour; now = now.Add(time.Second) {
			if p.wantsMove(now) {
				move(&p, now)
				moves++
			}
		}
		if moves != 8 {
			t.Errorf("%s: %d moves in an hour, want 8", name, moves)
		}
	}
}
