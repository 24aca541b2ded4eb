package mapping

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"
)

// storeDelayed stores delayed messages without notifying the coordinator, as if a node had crashed.
func storeDelayed(t *testing.T, s *session, queue domain.QueueID, due time.Time, texts ...string) {
	t.Helper()
	if err := testkit.Poll(testkit.Context(t), func() error { return s.store.DelayStore.Ensure(t.Context()) }); err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		m := schema.Delayed(queue, domain.MessageID(text), schema.MessageSubject(queue, nil), domain.Message{Payload: payload(text)}, due)
		ack, err := s.store.Account.Publish(t.Context(), m, m.Header.Get(jetstream.MsgIDHeader))
		if err != nil || ack.Duplicate {
			t.Fatalf("store %s: %v, %+v", text, err, ack)
		}
	}
}

// awaitDelayedCount waits until the delay stream holds the wanted number of messages.
func awaitDelayedCount(t *testing.T, s *session, want uint64) {
	t.Helper()
	enginetest.Wait(t, func() string {
		n, err := s.store.Account.CountToEnd(t.Context(), schema.DelayStream, schema.AllDelayed, 1)
		if err != nil {
			return err.Error()
		}
		return cmp.Diff(want, n)
	})
}

// A starting coordinator moves overdue messages to the queue in order, and leaves those that are not due.
func TestOverdueMessagesAreMoved(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO})
	s, _ := f.opened(t)
	now := time.Now()
	storeDelayed(t, s, f.queue.Queue, now.Add(time.Hour), "in-an-hour")
	storeDelayed(t, s, f.queue.Queue, now.Add(-time.Second), "now")
	storeDelayed(t, s, f.queue.Queue, now.Add(-time.Minute), "a-minute-ago", "a-minute-ago-too")
	storeDelayed(t, s, f.queue.Queue, now.Add(-50*time.Minute), "an-hour-ago")
	storeDelayed(t, s, f.queue.Queue, now.Add(2*time.Second), "soon")
	var got []string
	for len(got) < 5 {
		ds := receiveExactly(t, f.b, f.group, 1)
		got = append(got, bodies(ds)...)
		acknowledge(t, f.b, f.group, domain.Live, acks(ds), 1)
	}
	if d := cmp.Diff([]string{"an-hour-ago", "a-minute-ago", "a-minute-ago-too", "now", "soon"}, got); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
	awaitDelayedCount(t, s, 1)
}

// A delayed message that is moved to its queue twice is deduplicated by its ID.
func TestDelayedMessageMovedTwiceIsStoredOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	m := schema.Delayed(f.queue.Queue, "one", schema.MessageSubject(f.queue.Queue, nil), domain.Message{Payload: payload("one")}, time.Now())
	d, err := schema.NewDueMessage(jsclient.Message{Subject: m.Subject, Header: m.Header, Payload: m.Data})
	if err == nil {
		_, err = s.store.Account.Publish(t.Context(), d.InQueue(), "one")
	}
	if err != nil {
		t.Fatal(err)
	}
	storeDelayed(t, s, f.queue.Queue, time.Now().Add(-time.Minute), "one")
	receiveExactly(t, f.b, f.group, 1)
	awaitDelayedCount(t, s, 0)
	if d := cmp.Diff(int64(1), counters(t, f.b, f.group).Produced); d != "" {
		t.Errorf("produced (-want +got):\n%s", d)
	}
}

// A purge also removes delayed messages that are almost due.
func TestPurgedDelayedMessagesAreNotDelivered(t *testing.T) {
	t.Parallel()
	for delay := 3 * time.Second; ; delay *= 2 {
		f := newFixture(t, domain.NewQueue{})
		s, q := f.opened(t)
		if err := s.coordinators.PrepareDelay(t.Context(), q); err != nil { // otherwise creating the stream and the coordinator would use up the delay
			t.Fatal(err)
		}
		later, sent := domain.Message{Payload: payload("a"), Delay: delay}, time.Now()
		if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{later, later}}); err != nil {
			t.Fatal(err)
		}
		n, err := f.b.Purge(t.Context(), f.queue, domain.Purge{Source: domain.InDelay})
		if err == nil && time.Since(sent) >= delay {
			continue // the messages became due before the purge ended
		}
		if err != nil || n != 2 {
			t.Fatalf("purge: %d, %v", n, err)
		}
		later.Payload = payload("b")
		if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{later}}); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff([]string{"b"}, bodies(receive(t, f.b, f.group, live(10, delay+20*time.Second)))); d != "" {
			t.Errorf("messages (-want +got):\n%s", d)
		}
		return
	}
}

// The test notifies the coordinator of a purge but leaves the stream unchanged, to simulate a lagging replica.
func TestPurgedDelayedMessagesOnLaggingReplicaAreNotDelivered(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	later := domain.Message{Payload: payload("a"), Delay: 10 * time.Second}
	if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{later, later}}); err != nil {
		t.Fatal(err)
	}
	s, release, err := f.b.session(t.Context(), f.queue.Project)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	q, err := s.store.ActiveQueue(t.Context(), f.queue)
	if err != nil {
		t.Fatal(err)
	}
	_, last, err := s.purgeUpTo(t.Context(), schema.DelayStream, schema.DelayFilter(f.queue.Queue), true)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := coordinator.Call(t.Context(), s.coordinators, q, coordinator.MethodDelay, delay.Notice{Purged: true, PurgedTo: last}); err != nil {
		t.Fatal(err)
	}
	later.Payload = payload("b")
	if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{later}}); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"b"}, bodies(receive(t, f.b, f.group, live(10, 20*time.Second)))); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
}

// A node may crash after storing delayed messages and before notifying the coordinator.
func TestUnannouncedDelayedMessagesAreDelivered(t *testing.T) {
	t.Parallel()
	t.Run("among few", func(t *testing.T) { testUnannouncedDelayed(t, 1) })
	t.Run("among too many to read them all", func(t *testing.T) { testUnannouncedDelayed(t, 501) })
}

func testUnannouncedDelayed(t *testing.T, later int) {
	t.Parallel()
	p := newProject(t)
	f := fixture{b: newBroker(t, p, 0, 2), p: p}
	f.queue, f.group = newQueue(t, f.b, p, domain.NewQueue{Mode: domain.FIFO})
	receive(t, f.b, f.group, live(1, time.Second)) // ensures that the coordinator has already scanned for delayed messages
	s, _ := f.opened(t)
	now := time.Now()
	storeDelayed(t, s, "00000000-0000-4000-8000-000000000000", now.Add(-59*time.Minute), "of-a-deleted-queue")
	// Store these two before the bulk: this node also scans after 20 s, and must not find one before the other is
	// stored.
	storeDelayed(t, s, f.queue.Queue, now.Add(-2*time.Minute), "second")
	storeDelayed(t, s, f.queue.Queue, now.Add(-58*time.Minute), "first")
	for i := range later {
		storeDelayed(t, s, f.queue.Queue, now.Add(time.Hour), fmt.Sprint("in-an-hour-", i))
	}

	(&fixture{b: newBroker(t, p, 1, 2), p: p, queue: f.queue}).opened(t) // the crashed node restarts
	awaitDelayedCount(t, s, uint64(1+later))
	var got []string
	for range 2 {
		ds := receiveExactly(t, f.b, f.group, 1)
		got = append(got, bodies(ds)...)
		acknowledge(t, f.b, f.group, domain.Live, acks(ds), 1)
	}
	if d := cmp.Diff([]string{"first", "second"}, got); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
}

// logBuffer is a concurrency-safe buffer for log output.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Tenants control both the number of delayed messages and their free space, so failed moves must not flood the log.
func TestRejectedDelayedMessagesAreLoggedOnce(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	log := &logBuffer{}
	o := testOptions(t, cluster, p, 0, 1)
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	b, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := b.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	}()
	queue, group := newQueue(t, b, p, domain.NewQueue{})
	s, release, err := b.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	room := func(messages int64) {
		t.Helper()
		info, err := s.store.Account.Info(t.Context(), schema.StreamName(queue.Queue), nil)
		if err != nil {
			t.Fatal(err)
		}
		c := info.Config
		c.MaxMsgs, c.Discard = messages, jetstream.DiscardNew
		if _, err := s.store.JS.UpdateStream(testkit.Context(t), c); err != nil {
			t.Fatal(err)
		}
	}
	room(1)
	const sent = 10
	var req domain.Send
	for range sent {
		req.Messages = append(req.Messages, domain.Message{Payload: payload("x"), Delay: time.Second})
	}
	if _, err := b.Send(t.Context(), queue, req); err != nil {
		t.Fatal(err)
	}
	for moved := range int64(3) { // each iteration makes room for one more message
		room(moved + 1)
		enginetest.Wait(t, func() string {
			if n := counters(t, b, group).Produced; n <= moved {
				return fmt.Sprint(n, " messages were moved")
			}
			return ""
		})
	}
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("%d lines, want 1:\n%.3000s", n, log)
	}
	room(-1)
	enginetest.Wait(t, func() string {
		if n := counters(t, b, group).Produced; n < sent {
			return fmt.Sprint(n, " messages were moved when there was room")
		}
		return ""
	})
}
