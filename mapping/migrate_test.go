package mapping

import (
	"context"
	"encoding/hex"
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"
)

// A coordinator migrates the consumers and cursors of version ca962f0: settled messages stay settled, receipt handles
// stay valid, failure counts carry over, and messages without attempts left are dead-lettered. Migration waits for
// ServeGroups.
func TestCoordinatorMigratesLegacyConsumersAndCursors(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		p := newProject(t)
		b, err := New(Options{ // as if nodes of an earlier version were still running
			Later: true, Tenants: tenants{cluster.Accounts(), p}, SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Log: testLog(t),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close(context.WithoutCancel(t.Context())) //nolint:errcheck // it ends with the test
		queue, group := newQueue(t, b, p, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		send(t, b, queue, "dead", "a", "b", "c", "d", "e")
		f := fixture{b: b, p: p, queue: queue, group: group}
		s, _ := f.opened(t)
		batch := coordinator.RandomBatch()
		if mode == domain.Normal {
			createLegacyConsumer(t, s, group)
		} else {
			createLegacyCursor(t, s, group, batch)
		}
		handle := b.sealer.Seal(schema.Receipt{
			Ref: group, Kind: domain.Live, Batch: batch, Index: 4, Size: 5, Deliveries: 1, Seq: 5, ConsumerSeq: 5, Deadline: time.Now().Add(5 * time.Minute),
		})
		waits := make(chan []domain.Delivery, 1)
		go func() { // exits when the poll returns
			req := live(10, 5*time.Second)
			req.Meta = true
			waits <- receive(t, b, group, req)
		}()
		select {
		case <-time.After(200 * time.Millisecond):
		case ds := <-waits:
			t.Fatalf("while others serve the group it hands out %v", bodies(ds))
		}
		b.ServeGroups()
		got := make(map[string]int)
		for _, d := range <-waits {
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
		stream, err := s.JS.Stream(testkit.Context(t), schema.StreamName(queue.Queue))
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
	at := schema.GroupGeneration{GroupRef: group}
	c, err := s.JS.CreateConsumer(testkit.Context(t), schema.StreamName(group.Queue), jetstream.ConsumerConfig{
		Durable: at.Consumer(), AckPolicy: jetstream.AckExplicitPolicy, AckWait: schema.ConsumerAckWait, MaxDeliver: -1, MaxAckPending: 10_000, Replicas: schema.Replicas,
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
		if _, err := s.Records.Put(t.Context(), schema.CountersKey(at, seq), []byte(record), 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	lockTagFilter(t, s, group)
}

// lockTagFilter locks the group's tag filter, as the first consume request does.
func lockTagFilter(t *testing.T, s *session, group domain.GroupRef) {
	t.Helper()
	q, err := s.Queue(t.Context(), group.Queue)
	if err == nil {
		_, err = s.Change(t.Context(), q, func(r *schema.Record) error { return r.LockTags(group.Group, nil, domain.AnyTag) })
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
	if _, err := s.Records.Put(t.Context(), schema.CursorKey(group, domain.Live), []byte(left), 0, 0); err != nil {
		t.Fatal(err)
	}
	lockTagFilter(t, s, group)
}
