package mapping

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/testkit"
)

const (
	boundedLimit  = 1 << 20
	largestBody   = 100_000
	boundedRounds = 8
)

// boundedQueue is a queue with max_bytes on three nodes, and a ledger of the messages that it must hold.
type boundedQueue struct {
	*testing.T
	fixture
	nodes [3]*Broker

	mu      sync.Mutex
	held    map[domain.MessageID]int // the size of each body
	delayed []domain.MessageID
}

func newBoundedQueue(t *testing.T) *boundedQueue {
	q := &boundedQueue{T: t, fixture: fixture{p: newProject(t)}, held: make(map[domain.MessageID]int)}
	for i := range q.nodes {
		q.nodes[i] = newBroker(t, q.p, i, len(q.nodes))
	}
	q.queue, q.group = newQueue(t, q.nodes[0], q.p, domain.NewQueue{Keep: domain.KeepUnread, MaxBytes: boundedLimit, MaxConsumeCount: 1})
	return q
}

// size returns the bytes of the held bodies, plus an overhead for each.
func (q *boundedQueue) size(overhead int) (bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, n := range q.held {
		bytes += n + overhead
	}
	return bytes
}

// trySend sends n messages in one request, and reports whether the queue had room.
func (q *boundedQueue) trySend(node, n, size int, delay time.Duration) bool {
	var req domain.Send
	for range n {
		req.Messages = append(req.Messages, domain.Message{Payload: payload(strings.Repeat("x", size)), Delay: delay})
	}
	sent, err := q.nodes[node].Send(q.Context(), q.queue, req)
	if err != nil && !errors.Is(err, quota.ErrQueueFull) {
		q.Errorf("send: %v", err)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range sent {
		q.held[m.ID] = size
		if delay > 0 {
			q.delayed = append(q.delayed, m.ID)
		}
	}
	return err == nil
}

// fill sends through all nodes until each is rejected. It checks the upper bound, and returns how long a rejection below 90% lasted.
func (q *boundedQueue) fill(next func() (n, size int, delay time.Duration)) (wronglyFull time.Duration) {
	const most = boundedLimit + boundedLimit/10 + len(q.nodes)*largestBody
	began, before := time.Now(), len(q.held)
	testkit.Wait(q, func() string {
		var senders sync.WaitGroup
		for i := range 2 * len(q.nodes) {
			senders.Go(func() {
				for room := true; room && q.size(0) <= most; {
					q.mu.Lock()
					n, size, delay := next()
					q.mu.Unlock()
					room = q.trySend(i%len(q.nodes), n, size, delay)
				}
			})
		}
		senders.Wait()
		if q.size(store.RecordOverhead) >= boundedLimit*9/10 {
			return ""
		}
		if len(q.held) != before {
			began, before = time.Now(), len(q.held)
		}
		wronglyFull = max(wronglyFull, time.Since(began))
		return "the queue rejects sends below 90% of its limit"
	})
	if got := q.size(0); got > most {
		q.Fatalf("the queue holds %d bytes, want at most %d", got, most)
	}
	return wronglyFull
}

// settle receives messages. It acknowledges those for which succeeds returns true, and dead-letters the others.
func (q *boundedQueue) settle(node int, req domain.Receive, succeeds func() bool) {
	req.Meta = true
	deliveries := receive(q, q.nodes[node], q.group, req)
	for _, d := range deliveries {
		if !succeeds() {
			acknowledge(q, q.nodes[node], q.group, req.Kind, acks([]domain.Delivery{d}, false), 0)
			continue
		}
		acknowledge(q, q.nodes[node], q.group, req.Kind, acks([]domain.Delivery{d}), 1)
		delete(q.held, d.Meta.ID)
	}
}

func always() bool { return true }

func TestAQueueStaysWithinBothBoundsOfItsMaxBytes(t *testing.T) {
	t.Parallel()
	q, r := newBoundedQueue(t), rand.New(rand.NewPCG(1, 2))
	q.trySend(0, 1, 1, 0)
	stuck := live(1, 10*time.Second)
	stuck.AckWait = time.Hour
	receive(t, q.nodes[0], q.group, stuck) // keeps all later messages in the stream
	for round := range boundedRounds {
		wronglyFull := q.fill(func() (n, size int, delay time.Duration) {
			if r.IntN(5) == 0 {
				delay = time.Hour
			}
			if r.IntN(3) == 0 {
				return 1, r.IntN(largestBody), delay
			}
			return 1 + r.IntN(5), 1 + r.IntN(2000), delay
		})
		testkit.AtMost(t, "a rejection below 90%", wronglyFull, 2*time.Second)
		node := round % len(q.nodes)
		if round%3 == 1 {
			if err := q.nodes[node].Close(testkit.Context(t)); err != nil {
				t.Fatal(err)
			}
			q.nodes[node] = newBroker(t, q.p, node, len(q.nodes))
		}
		for range 10 + r.IntN(60) {
			q.settle(node, live(1, 0), func() bool { return r.IntN(4) > 0 })
		}
		if round%2 == 1 {
			q.settle(node, dead(domain.MaxBatch, 0), always)
		}
		kept := len(q.delayed) / 3
		for _, id := range q.delayed[kept:] {
			if err := q.nodes[node].CancelMessage(t.Context(), q.queue, id); err != nil {
				t.Fatal(err)
			}
			delete(q.held, id)
		}
		q.delayed = q.delayed[:kept]
	}
}

func TestSmallDelayedMessagesDoNotHideLargeOnes(t *testing.T) {
	t.Parallel()
	q := newBoundedQueue(t)
	q.trySend(0, 250, 1, time.Hour)
	q.fill(func() (int, int, time.Duration) { return 1, largestBody, time.Hour })
}

func TestConsumedLargeMessagesLeaveRoomForSmallOnes(t *testing.T) {
	t.Parallel()
	q := newBoundedQueue(t)
	for range 30 {
		if !q.trySend(0, 1, largestBody, 0) {
			t.Fatal("an empty queue rejects a send")
		}
		q.settle(1, live(1, 10*time.Second), always)
	}
	for i := range 30 {
		if !q.trySend(i%len(q.nodes), 100, 1, 0) {
			t.Fatalf("the queue is full after %d messages of one byte", 100*i)
		}
	}
}

// A measurement subtracts the sizes of consumed messages from the size of their stream, so a small error would add up.
func TestTheSizesOfMessagesAddUpToTheSizeOfTheirStream(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	for _, req := range []domain.Send{
		{Messages: messagesOf("a")}, {Messages: messagesOf("a b c")}, {Messages: messagesOf("a b+600"), Key: "key"},
		{Messages: messagesOf(strings.Repeat("m ", 20))}, {Messages: []domain.Message{tagged("tag", 0), tagged("tag", time.Hour)}},
	} {
		sendAll(t, f.b, f.queue, req)
	}
	s, _ := f.opened(t)
	for _, stream := range []string{schema.StreamName(f.queue.Queue), schema.DelayStream} {
		info, err := s.store.Account.Info(t.Context(), stream, nil)
		sum := int64(0)
		for from := uint64(1); err == nil && from <= info.State.LastSeq; from++ {
			messages, failed := s.store.Account.ScanToEnd(t.Context(), stream, ">", from, 2, 1<<20)
			if err = failed; err == nil {
				sum += messages[0].StoredSize()
			}
		}
		if err != nil || sum != int64(info.State.Bytes) {
			t.Errorf("the messages of %s have %d bytes, and the stream %d; %v", stream, sum, info.State.Bytes, err)
		}
	}
}
