package mapping

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"
)

// withoutVersion returns a new broker for the fixture's project, which then looks like one that version 0.1.0 has left.
func (f *fixture) withoutVersion(t *testing.T, s *session) *Broker {
	t.Helper()
	if err := errors.Join(s.store.Records.Purge(t.Context(), "taken"), s.store.Account.Purge(t.Context(), schema.GroupsStream, ">", 0), f.b.Close(testkit.Context(t))); err != nil {
		t.Fatal(err)
	}
	f.b = newBroker(t, f.p, 0, 1)
	return f.b
}

// Settled messages stay settled, receipt handles stay valid, failure counts carry over, and messages without attempts left are
// dead-lettered.
func TestConsumersAndCursorsAreImported(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		queue, group := f.queue, f.group
		send(t, f.b, queue, "dead", "a", "b", "c", "d", "e")
		s, _ := f.opened(t)
		batch := coordinator.NewBatchID().Bytes()
		if mode == domain.Normal {
			createLegacyConsumer(t, s, group)
		} else {
			createLegacyCursor(t, s, group, batch)
		}
		b := f.withoutVersion(t, s)
		var others sync.WaitGroup // other nodes start at the same time
		defer others.Wait()
		for member := range 2 {
			other := newBroker(t, f.p, member+1, 1)
			others.Go(func() { other.MigrateAll(t.Context(), []tenancy.ProjectID{f.p.ID}) })
		}
		s, _ = f.opened(t)
		handle := b.sealer.For(f.p.ID).Seal(schema.Receipt{
			Ref: group, Kind: domain.Live, Batch: batch, Index: 4, Size: 5, Deliveries: 1, Seq: 5, ConsumerSeq: 5, Deadline: time.Now().Add(5 * time.Minute),
		})
		first := live(10, 5*time.Second)
		first.Meta = true
		got := make(map[string]int)
		for _, d := range receive(t, b, group, first) {
			got[bodies([]domain.Delivery{d})[0]] = d.Meta.Deliveries
			acknowledge(t, b, group, domain.Live, acks([]domain.Delivery{d}), 1)
		}
		acknowledge(t, b, group, domain.Live, []domain.Ack{{Handle: handle, Success: true}}, 1)
		for len(got) < 2 {
			req := live(10, 40*time.Second)
			req.Meta = true
			ds := receive(t, b, group, req)
			if len(ds) == 0 {
				t.Fatalf("only %v came", got)
			}
			for _, d := range ds {
				got[bodies([]domain.Delivery{d})[0]] = d.Meta.Deliveries
			}
			acknowledge(t, b, group, domain.Live, acks(ds), len(ds))
		}
		if d := cmp.Diff(map[string]int{"b": 2, "e": 1}, got); d != "" {
			t.Errorf("what was left, and how often it has come (-want +got):\n%s", d)
		}
		if got := bodies(receive(t, b, group, dead(10, 10*time.Second))); !cmp.Equal(got, []string{"dead"}) {
			t.Errorf("dead letters are %v", got)
		}
		awaitCounters(t, b, group, domain.Counters{Produced: 6, Consumed: 6, DeadProduced: 1, DeadAvailable: 1, OutstandingNow: 0})
		stream, err := s.store.JS.Stream(testkit.Context(t), schema.StreamName(queue.Queue))
		if err != nil {
			t.Fatal(err)
		}
		for name := range stream.ConsumerNames(t.Context()).Name() {
			if name != "r_"+schema.GroupToken(group.Group) {
				t.Errorf("the consumer %s is left", name)
			}
		}
	})
}

// createLegacyConsumer creates a legacy JetStream consumer that has delivered all but the last message. The second and fourth
// are settled, the first has failed twice, and the third once.
func createLegacyConsumer(t *testing.T, s *session, group domain.GroupRef) {
	t.Helper()
	c, err := s.store.JS.CreateConsumer(testkit.Context(t), schema.StreamName(group.Queue), jetstream.ConsumerConfig{
		Durable: "g_" + schema.GroupToken(group.Group), AckPolicy: jetstream.AckExplicitPolicy, AckWait: 31 * time.Second, MaxDeliver: -1, MaxAckPending: 10_000, Replicas: schema.Replicas,
	})
	if err != nil {
		t.Fatal(err)
	}
	handed := enginetest.Fetch(t, c, 5)
	for _, m := range []jetstream.Msg{handed[1], handed[3]} {
		if err := m.DoubleAck(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for seq, record := range map[uint64]string{1: `{"charged":[1,2],"reason":"no stock","first":1769860800000}`, 3: `{"charged":[1]}`} {
		if _, err := s.store.Records.Put(t.Context(), fmt.Sprintf("tally.%s.%d", keyOf(group), seq), []byte(record), 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	lockTagFilter(t, s, group)
}

// lockTagFilter locks the group's tag filter, as the first consume request does.
func lockTagFilter(t *testing.T, s *session, group domain.GroupRef) {
	t.Helper()
	q, err := s.store.Queue(t.Context(), group.Queue)
	if err == nil {
		_, err = s.store.Change(t.Context(), q, func(r *schema.Record) error { return r.LockTags(group.Group, nil, domain.AnyTag) })
	}
	if err != nil {
		t.Fatal(err)
	}
}

// createLegacyCursor writes a legacy cursor record with the same state that createLegacyConsumer creates.
func createLegacyCursor(t *testing.T, s *session, group domain.GroupRef, batch [16]byte) {
	t.Helper()
	left := fmt.Sprintf(`{"floor":0,"head":1,"failures":2,"reason":"no stock","first":1769860800000,`+
		`"lease":{"batch":%q,"node":"0123456789abcdef","ack_wait":300000000000,"seqs":[1,2,3,4,5]},`+
		`"fates":[{"seq":1,"back":true},{"seq":2,"settled":true},{"seq":3,"back":true,"failures":1},{"seq":4,"settled":true}]}`, hex.EncodeToString(batch[:]))
	if _, err := s.store.Records.Put(t.Context(), "cursor."+keyOf(group), []byte(left), 0, 0); err != nil {
		t.Fatal(err)
	}
	lockTagFilter(t, s, group)
}

func keyOf(group domain.GroupRef) string {
	return schema.QueueToken(group.Queue) + "." + schema.GroupToken(group.Group)
}

func (f *fixture) migrate(t *testing.T) {
	t.Helper()
	if err := f.b.Migrate(testkit.Context(t), f.p.ID); err != nil {
		t.Fatal(err)
	}
}

// One message is still scheduled, and JetStream has already moved the other.
func TestScheduledMessagesAreDeliveredOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, q := f.opened(t)
	if err := s.store.DelayStore.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	due := "due." + schema.QueueToken(f.queue.Queue) + "."
	for text, delay := range map[string]time.Duration{"moved": time.Millisecond, "scheduled": 6 * time.Second} {
		o := store.NewOutgoing(q, domain.Message{Payload: payload(text), Delay: delay}, domain.MessageID(text))
		o.Message.Header.Set("Nats-Schedule", "@at "+time.Now().Add(delay).UTC().Format(time.RFC3339Nano))
		o.Message.Header.Set("Nats-Schedule-Target", due+text)
		if results, err := s.store.Publisher.Publish(t.Context(), q, store.Batch{Messages: []*store.Outgoing{o}}); err != nil || results[0].Err != nil {
			t.Fatal(err, results[0].Err)
		}
	}
	enginetest.Wait(t, func() string {
		if m, err := s.store.Account.Next(t.Context(), schema.DelayStream, due+"moved", 1); m == nil {
			return fmt.Sprint("JetStream has not moved the message: ", err)
		}
		return ""
	})
	b := f.withoutVersion(t, s)
	got := bodies(receiveExactly(t, b, f.group, 2))
	if slices.Sort(got); !cmp.Equal(got, []string{"moved", "scheduled"}) {
		t.Errorf("received %v", got)
	}
	s, _ = f.opened(t)
	awaitDelayedCount(t, s, 0)
	if c := counters(t, b, f.group); c.Produced != 2 {
		t.Errorf("the queue has %d messages, want 2", c.Produced)
	}
}

func TestMigrationCreatesNoStreamInAnEmptyProject(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	f := fixture{b: newBroker(t, p, 0, 1), p: p}
	f.migrate(t)
	if _, err := f.b.Queues(t.Context(), p.ID); err != nil {
		t.Fatal(err)
	}
	if replicas, err := cluster.Replicas(p.ID); err != nil || len(replicas) > 0 {
		t.Errorf("the project has the streams %v: %v", replicas, err)
	}
}

// Streams created by earlier versions have a lower message size limit.
func TestStreamsOfEarlierVersionsAcceptLargeMessages(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	s, _ := f.opened(t)
	if err := s.store.DelayStore.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{schema.StreamName(f.queue.Queue), schema.DeadStream, schema.DelayStream} {
		info, err := s.store.Account.Info(t.Context(), name, nil)
		if err != nil {
			t.Fatal(err)
		}
		info.Config.MaxMsgSize = 576 << 10
		if _, err := s.store.JS.UpdateStream(testkit.Context(t), info.Config); err != nil {
			t.Fatal(err)
		}
	}
	large := strings.Repeat(`\"`, 1<<20) // 1 MiB of quotes, JSON-escaped
	early, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := f.b.Send(early, f.queue, domain.Send{Messages: []domain.Message{{Payload: payload(large)}}})
	wantCode(t, err, errcode.Unavailable)
	f.migrate(t)
	for _, delay := range []time.Duration{time.Second, 0} {
		sent, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{{Payload: payload(large), Delay: delay}}})
		if err != nil || sent[0].Err != nil {
			t.Fatalf("a large message with a delay of %v: %v, %+v", delay, err, sent)
		}
	}
	for i, req := range []domain.Receive{live(1, 10*time.Second), live(1, 10*time.Second), dead(1, 10*time.Second), dead(1, 10*time.Second)} {
		got := receive(t, f.b, f.group, req)
		if len(got) != 1 || string(got[0].Payload) != string(payload(large)) {
			t.Fatalf("%d messages come, or others", len(got))
		}
		if i < 2 {
			acknowledge(t, f.b, f.group, domain.Live, acks(got, false), 0) // the failure dead-letters the message
		} else {
			acknowledge(t, f.b, f.group, domain.Dead, acks(got), 1)
		}
	}
}

// Earlier versions wrote a new queue's records one by one, and their control buckets do not allow atomic batches.
func TestMigrationEnablesBatchesOfRecords(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	b := threeNodes(t, p)[0]
	nodeOf(b).hibernates = true
	newQueue(t, b, p, domain.NewQueue{Name: "first"})
	s, release, err := b.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	earlier := schema.CtlConfig()
	earlier.AllowAtomicPublish = false
	if _, err := s.store.JS.UpdateStream(testkit.Context(t), earlier); err != nil {
		t.Fatal(err)
	}
	(&fixture{b: b, p: p}).migrate(t)
	queue, _ := newQueue(t, b, p, domain.NewQueue{Name: "second"})
	if found, err := b.QueueNamed(t.Context(), p.ID, "second", true); err != nil || found != queue {
		t.Errorf("the queue is %v, %v; want %v", found, err, queue)
	}
}
