package coordinator

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// sendKeyed stores n messages whose body is their key.
func (s testNode) sendKeyed(t *testing.T, key string, n int) {
	t.Helper()
	out := make([]*store.Outgoing, n)
	for i := range out {
		out[i] = store.NewOutgoing(s.q, domain.Message{Payload: []byte(key), GroupKey: key}, store.MessageID(s.q.Ref, "", 0))
	}
	for some := range slices.Chunk(out, 100) {
		if _, err := s.Store.Publisher.Publish(t.Context(), s.q, store.Batch{Messages: some}); err != nil {
			t.Fatal(err)
		}
	}
	s.NotifySent(s.q.Ref.Queue)
}

func TestASlowConsumerFindsAKeyBehindABacklog(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.sendKeyed(t, "noisy", 10*messagesPerRead)
	a.sendKeyed(t, "quiet", 1)
	a.consume(t, 1, 10*time.Second)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	enginetest.Wait(t, func() string { // the consumer works on its message
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.groups[a.group].buffer(domain.Live).ahead.running {
			return "the coordinator reads"
		}
		return ""
	})
	if got := a.consume(t, 2, 10*time.Second).bodies(); !slices.Contains(got, "quiet") {
		t.Errorf("the next messages are %v", got)
	}
}

// withLine calls f with the group's live line under the coordinator's lock. The coordinator must be on this node.
func (s testNode) withLine(f func(*readBuffer)) {
	c := s.CoordinatorOf(s.q.Ref.Queue)
	c.mu.Lock()
	defer c.mu.Unlock()
	f(c.group(s.group).buffer(domain.Live))
}

// room is how many more messages a line may track after crowd.
const room = 1000

// crowd makes a line track nearly its maximum of messages. They lie far ahead, so they need not be stored.
func crowd(buf *readBuffer) {
	for i := range uint64(groupstate.MaxKnown - room) {
		buf.Apply(groupstate.Failures(1<<40+i, 0, 0, ""))
	}
}

// blocked returns a FIFO queue with a batch in flight, followed by more messages of its key than a line can track.
func blocked(t *testing.T, key string) (a, b testNode, inFlight receivedBatch) {
	t.Helper()
	a, b = twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.sendKeyed(t, key, 1)
	inFlight = a.await(t, 1)
	a.withLine(crowd)
	a.sendKeyed(t, key, 2*room)
	return a, b, inFlight
}

// await polls until it receives messages.
func (s testNode) await(t *testing.T, maxCount int) (got receivedBatch) {
	t.Helper()
	for end := time.Now().Add(time.Minute); len(got.Messages) == 0; {
		if got = s.consume(t, maxCount, time.Second); t.Failed() || time.Now().After(end) {
			t.Fatal("no message comes")
		}
	}
	return got
}

func TestKeyIsFoundBeyondTrackingLimit(t *testing.T) {
	t.Parallel()
	a, b, _ := blocked(t, "noisy")
	expectQuietKey := func(node testNode) {
		node.sendKeyed(t, "quiet", 1)
		got := node.await(t, 10)
		if !slices.Equal(got.bodies(), []string{"quiet"}) {
			t.Fatalf("%v was received", got.bodies())
		}
		node.settle(t, got, 0)
	}
	expectQuietKey(a)
	b.takeOver(t)
	b.withLine(crowd)
	expectQuietKey(b)
}

func TestExpiredBacklogIsSkippedAtOnce(t *testing.T) {
	t.Parallel()
	a, _, inFlight := blocked(t, "noisy")
	a.sendKeyed(t, "quiet", 1)
	a.await(t, 1)
	const first = 2 * room
	if err := a.Store.Account.Purge(t.Context(), schema.StreamName(a.q.Ref.Queue), "", first); err != nil { // the coordinator is not notified
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		all, err := cluster.Replicas(a.Store.ID)
		for _, r := range all {
			if r.Stream == schema.StreamName(a.q.Ref.Queue) && r.First != first {
				return fmt.Sprint("a replica begins at ", r.First)
			}
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
	a.withLine((*readBuffer).dropCache)
	a.settle(t, inFlight, 0)
	sent := a.Store.Account.Conn.Stats().OutMsgs
	if got := a.await(t, 1); got.Messages[0].Seq != first {
		t.Errorf("message %d was received, want %d", got.Messages[0].Seq, first)
	}
	if n := a.Store.Account.Conn.Stats().OutMsgs - sent; n > room {
		t.Errorf("that took %d requests", n)
	}
}

// Nothing is deliverable until the batch is settled, so a full line is not an error.
func TestSecondConsumerOfLongFIFOQueueWaitsWithoutError(t *testing.T) {
	t.Parallel()
	a, _, _ := blocked(t, "")
	enginetest.Wait(t, func() (cause string) {
		a.withLine(func(buf *readBuffer) {
			if !buf.Full() {
				cause = "the line has room"
			}
		})
		if got := a.consume(t, 1, 100*time.Millisecond); len(got.Messages) > 0 {
			t.Errorf("message %d was received", got.Messages[0].Seq)
		}
		return cause
	})
}

// The nearest replica and a stale leader lack the message, and respond first.
func TestStaleLeaderDoesNotHideDeadLetterOrDelayedMessage(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{})
	former := schema.DeadConfig()
	former.Name, former.Subjects, former.RePublish = "former", []string{"q.former"}, nil
	stores := map[string]jetstream.StreamConfig{"dead.a": schema.DeadConfig(), "dly.a": schema.DelayConfig()}
	if err := a.Store.Streams.Create(t.Context(), former); err != nil {
		t.Fatal(err)
	}
	var staleResponses atomic.Int64 // stale responses that remain
	present := a.Store.Account.Present
	a.Store.Account.Present = func(stream string) string {
		if (stream == schema.DeadStream || stream == schema.DelayStream) && staleResponses.Add(-1) >= 0 {
			return former.Name
		}
		return present(stream)
	}
	for subject, store := range stores {
		staleResponses.Store(0)
		if err := a.Store.Streams.Create(t.Context(), store); err != nil {
			t.Fatal(err)
		}
		stored, err := a.Store.Account.Publish(t.Context(), nats.NewMsg(subject), subject)
		if err != nil {
			t.Fatal(err)
		}
		staleResponses.Store(2)
		if m, err := a.readOne(t.Context(), store.Name, stored.Sequence); err != nil || m.Subject != subject {
			t.Errorf("%s has %q, %v; want %q", store.Name, m.Subject, err, subject)
		}
	}
}
