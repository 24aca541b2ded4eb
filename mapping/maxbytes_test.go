package mapping

import (
	"errors"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/tenancy/base/errcode"
)

var tenKB = strings.Repeat("x", 10_000)

// fillQueue sends 10 kB at a time until the queue rejects that for good, and returns how many messages it has accepted.
func fillQueue(t *testing.T, b *Broker, queue domain.QueueRef, delay time.Duration) (n int) {
	t.Helper()
	for ; n < 100; n++ {
		_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload(tenKB), Delay: delay}}})
		if errors.Is(err, quota.ErrQueueFull) {
			wantCode(t, err, errcode.QuotaExceeded)
			return n
		} else if err != nil {
			t.Fatal(err)
		}
	}
	t.Fatal("the queue is never full")
	return n
}

func TestAFullQueueRejectsSendsUntilItIsConsumed(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, Keep: domain.KeepUnread, MaxBytes: 55_000})
		keyed := domain.Send{Key: "k", Messages: []domain.Message{{Payload: payload(tenKB)}}}
		first, err := f.b.Send(t.Context(), f.queue, keyed)
		if n := fillQueue(t, f.b, f.queue, 0); err != nil || n != 4 {
			t.Fatalf("the queue has accepted %d more messages, want 4; %v", n, err)
		}
		if again, err := f.b.Send(t.Context(), f.queue, keyed); err != nil || again[0].ID != first[0].ID {
			t.Errorf("the retry of a stored send gets %v, %v", again, err)
		}
		other, _ := newQueue(t, f.b, f.p, domain.NewQueue{Name: "other"})
		send(t, f.b, other, tenKB)

		acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 5)), 5)
		sendWhenThereIsRoom(t, f.b, f.queue, domain.Message{Payload: payload(tenKB)})
	})
}

func TestDelayedMessagesCountTowardsMaxBytesAndAreNotHeldBackByIt(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxBytes: 33_000})
	if n := fillQueue(t, f.b, f.queue, 5*time.Second); n != 3 {
		t.Fatalf("the queue has accepted %d messages, want 3", n)
	}
	if _, err := f.b.UpdateQueue(t.Context(), f.queue, domain.QueueChange{MaxBytes: new(int64(1))}); err != nil {
		t.Fatal(err)
	}
	for got := 0; got < 3; {
		got += len(receive(t, f.b, f.group, live(10, 10*time.Second)))
	}
	if _, err := f.b.UpdateQueue(t.Context(), f.queue, domain.QueueChange{MaxBytes: new(int64(0))}); err != nil {
		t.Fatal(err)
	}
	send(t, f.b, f.queue, tenKB)
}

func TestAFullSubscriberDoesNotHoldUpTheOthers(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	topic, healthy, overflow := ps.create(newTopic("events")), ps.queue("healthy", domain.Normal), ps.queue("overflow", domain.Normal)
	full := ps.create(domain.NewQueue{Name: "full", Mode: domain.Normal, MaxBytes: 1000})
	send(t, ps.b, full, "old")
	_, err := ps.b.UpdateQueue(t.Context(), full, domain.QueueChange{MaxBytes: new(int64(1))})
	ps.check(err)
	ps.group(topic, "healthy", subscribing("healthy", ""))
	waiting := ps.group(topic, "waiting", targeting(full))
	redirected := subscribing("full", "")
	redirected.Target.DeadLetter = domain.Destination{ID: overflow.Queue}
	ps.group(topic, "redirected", redirected)

	send(t, ps.b, topic, "a", "b")
	for _, queue := range []domain.QueueRef{healthy, overflow} {
		enginetest.Wait(t, func() string {
			if got := ps.stored(queue); len(got) != 2 {
				return strings.Join(got, ",") + " is incomplete"
			}
			return ""
		})
	}
	ps.await(waiting, func(g domain.Group) bool {
		return g.TargetStatus != nil && strings.Contains(g.TargetStatus.LastError, "is full")
	})
	ps.wantStored(full, "old")

	_, err = ps.b.UpdateQueue(t.Context(), full, domain.QueueChange{MaxBytes: new(int64(0))})
	ps.check(err)
	ps.awaitSettled(waiting, 0)
	if got := ps.stored(full); len(got) != 3 {
		t.Errorf("the queue has %q", got)
	}
}
