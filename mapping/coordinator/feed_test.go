package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator/pull"
	"dms/mapping/domain"
	"dms/mapping/store"

	"github.com/nats-io/nats.go/jetstream"
)

func (s testNode) durable() pull.Consumer {
	return s.durableOf(domain.GroupRef{QueueRef: s.q.Ref, Group: s.group})
}

// awaitDurable waits until JetStream's view of the group's consumer meets a condition.
func (s testNode) awaitDurable(t *testing.T, ok func(jetstream.ConsumerInfo) bool) (info jetstream.ConsumerInfo) {
	t.Helper()
	enginetest.Wait(t, func() string {
		var err error
		if info, err = s.Store.Account.ConsumerInfo(t.Context(), s.durable().Stream, s.durable().Name); err != nil || !ok(info) {
			return fmt.Sprintf("the consumer is %+v, %v", info, err)
		}
		return ""
	})
	return info
}

func anyDurable(jetstream.ConsumerInfo) bool { return true }

// store stores and announces n messages as a send does, and returns the last sequence.
func (s testNode) store(t *testing.T, body string, n int) uint64 {
	t.Helper()
	out := make([]*store.Outgoing, n)
	for i := range out {
		out[i] = store.NewOutgoing(s.q, domain.Message{Payload: []byte(body)}, store.MessageID(s.q.Ref, "", 0))
	}
	results, err := s.Store.Publisher.Publish(t.Context(), s.q, store.Batch{Messages: out})
	if err != nil || results[0].Err != nil {
		t.Fatal(err, results[0].Err)
	}
	s.NotifyStored(s.q.Ref.Queue, results)
	return results.LastSequence()
}

// expect receives and acknowledges exactly a range of messages, in order.
func (s testNode) expect(t *testing.T, body string, from, to uint64) {
	t.Helper()
	for from <= to {
		got := s.await(t, int(min(to-from+1, domain.MaxBatch)))
		indexes := make([]int, len(got.Messages))
		for i, m := range got.Messages {
			if m.Seq != from || string(m.Found.Payload) != body {
				t.Fatalf("got message %d with %d bytes, want %d with %d", m.Seq, len(m.Found.Payload), from, len(body))
			}
			indexes[i], from = i, from+1
		}
		s.settle(t, got, indexes...)
	}
}

// passThroughDurable passes messages until three in a row need no direct read, and returns the last sequence.
func (s testNode) passThroughDurable(t *testing.T, body string) (last uint64) {
	t.Helper()
	enginetest.Wait(t, func() string {
		consumer, direct := s.node.MessagesRead()
		for range 3 {
			last = s.store(t, body, 1)
			s.expect(t, body, last, last)
		}
		if c, d := s.node.MessagesRead(); c != consumer+3 || d != direct {
			return fmt.Sprintf("%d messages came through the consumer, and %d directly", c-consumer, d-direct)
		}
		return ""
	})
	return last
}

func TestTheAckFloorStopsAtAnUnsettledMessage(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	last := a.passThroughDurable(t, "x")
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.AckFloor.Stream == last })
	a.store(t, "x", 3)
	a.expect(t, "x", last+1, last+1)
	inFlight := a.await(t, 1)
	a.expect(t, "x", last+3, last+3)
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.AckFloor.Stream == last+1 })
	a.settle(t, inFlight, 0)
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.AckFloor.Stream == last+3 })
}

func TestPollsNeitherWaitNorReadAheadWhileTheConsumerStarts(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	last := a.store(t, "x", 2*messagesPerRead)
	for range pull.MaxCreating {
		if err := a.node.creating.Acquire(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	started := time.Now()
	a.expect(t, "x", 1, 2*domain.MaxBatch)
	if _, direct := a.node.MessagesRead(); direct != 2*domain.MaxBatch && time.Since(started) < startFor {
		t.Errorf("two polls read %d messages directly, want %d", direct, 2*domain.MaxBatch)
	}
	for range pull.MaxCreating {
		a.node.creating.Release()
	}
	a.expect(t, "x", 2*domain.MaxBatch+1, last)
	a.passThroughDurable(t, "x")
}

func TestLargeMessagesComeThroughTheConsumer(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.passThroughDurable(t, "small")
	a.passThroughDurable(t, strings.Repeat("x", 1<<20))
	a.passThroughDurable(t, "small")
}

func TestTheConsumerFollowsASeek(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.passThroughDurable(t, "x")
	for _, back := range []uint64{5, 2 * messagesPerRead} {
		last := a.store(t, "x", messagesPerRead+50)
		if _, err := Call(t.Context(), a.Manager, a.q, MethodMove, MoveRequest{Group: a.group, Kind: domain.Live, Seq: last - back}); err != nil {
			t.Fatal(err)
		}
		a.expect(t, "x", last-back, last)
		a.passThroughDurable(t, "x")
	}
}

// The takeover also runs the migration from 0.1.0, which must leave the consumer alone.
func TestTwoCoordinatorsPullAtOnce(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	first := a.passThroughDurable(t, "x") + 1
	before := a.awaitDurable(t, anyDurable)
	b.takeOver(t)
	if after := b.awaitDurable(t, anyDurable); !after.Created.Equal(before.Created) {
		t.Error("the takeover replaced the consumer")
	}
	b.awaitDurable(t, func(c jetstream.ConsumerInfo) bool {
		b.consume(t, 1, 50*time.Millisecond)
		return c.NumWaiting == 2 || a.CoordinatorOf(a.q.Ref.Queue) == nil
	})
	b.expect(t, "x", first, b.store(t, "x", 3*messagesPerRead))
	b.passThroughDurable(t, "x")
}

func TestADeletedConsumerIsRecreated(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.passThroughDurable(t, "x")
	a.durable().Delete(t.Context())
	a.passThroughDurable(t, "x")
}

// Like one on a hung node, a paused consumer accepts pulls and delivers nothing.
func TestASilentConsumerIsBridgedAndReplaced(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.passThroughDurable(t, "x")
	if _, err := a.Store.JS.PauseConsumer(t.Context(), a.durable().Stream, a.durable().Name, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.Paused })
	_, before := a.node.MessagesRead()
	a.passThroughDurable(t, "x")
	if _, direct := a.node.MessagesRead(); direct == before {
		t.Error("no direct read was counted")
	}
}

// shortenDurable scales down the timeouts of the group's consumer.
func (s testNode) shortenDurable(t *testing.T, by time.Duration) {
	t.Helper()
	config := s.durable().Config()
	config.AckWait, config.InactiveThreshold = config.AckWait/by, config.InactiveThreshold/by
	if _, err := s.Store.JS.UpdateConsumer(t.Context(), s.durable().Stream, config); err != nil {
		t.Fatal(err)
	}
}

func TestAnUnusedConsumerExpiresDespiteUnacknowledgedMessages(t *testing.T) {
	t.Parallel()
	for name, abandon := range map[string]func(testNode){
		"crash": func(a testNode) { a.Store.Account.Conn.Close() },
		"idle": func(a testNode) {
			var f *feed
			a.withLine(func(buf *readBuffer) { f, buf.group.feed.lastPoll = buf.group.feed, time.Now().Add(-2*idleTimeout) })
			f.buffer.group.coord.locked(f.tick)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
			a.passThroughDurable(t, "x")
			last := a.store(t, "x", 1)
			a.await(t, 1)
			a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.Delivered.Stream == last })
			abandon(a)
			b.shortenDurable(t, 300)
			enginetest.Wait(t, func() string {
				if _, err := b.Store.JS.Consumer(t.Context(), b.durable().Stream, b.durable().Name); !errors.Is(err, jetstream.ErrConsumerNotFound) {
					return fmt.Sprint("the consumer remains: ", err)
				}
				return ""
			})
		})
	}
}

func TestARedeliveryByTheConsumerDoesNotEndALease(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.passThroughDurable(t, "x")
	last := a.store(t, "held", 1)
	inFlight := a.await(t, 1)
	a.shortenDurable(t, 100)
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool {
		if got := a.consume(t, 1, 100*time.Millisecond).bodies(); slices.Contains(got, "held") {
			t.Fatal("the message was delivered twice")
		}
		return c.AckFloor.Stream == last
	})
	a.passThroughDurable(t, "x")
	a.settle(t, inFlight, 0)
}
