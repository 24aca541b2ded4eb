package mapping

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"

	"github.com/google/go-cmp/cmp"
)

const burstBuckets, burstSize = 3, 3*schema.BucketSize + 8

// burst is a queue without a coordinator, whose delayed messages are all due but the first.
type burst struct {
	fixture
	s      *session
	q      *store.Queue
	bodies []string
	out    []*store.Outgoing
}

func newBurst(t *testing.T, mode domain.Mode) *burst {
	t.Parallel()
	b := &burst{fixture: newFixture(t, domain.NewQueue{Mode: mode}), bodies: series("", burstSize)}
	b.s, b.q = b.opened(t)
	storeDelayed(t, b.s, b.queue.Queue, time.Now().Add(domain.MaxDelay), "next-year")
	due := time.Now().Add(-time.Second)
	for _, body := range b.bodies {
		m := schema.Delayed(b.queue.Queue, store.MessageID(b.queue, "", 0), schema.MessageSubject(b.queue.Queue, nil), domain.Message{Payload: payload(body)}, due)
		b.out = append(b.out, &store.Outgoing{Message: m})
	}
	return b
}

func (b *burst) store(t *testing.T) {
	for _, o := range b.out {
		if _, err := b.s.store.Account.Publish(t.Context(), o.Message, o.Message.Header.Get(schema.HeaderID)); err != nil {
			t.Fatal(err)
		}
	}
}

// faultyStorage is the real storage, except that its reads skip a message as a corrupt leader does, or that its node crashes at the
// first removal.
type faultyStorage struct {
	delay.Storage
	hidden          string
	crash           func()
	purges, deletes atomic.Int64
}

func (s *faultyStorage) ScanToEnd(ctx context.Context, stream, filter string, from uint64, batch, bytes int) ([]jsclient.Message, error) {
	got, err := s.Storage.ScanToEnd(ctx, stream, filter, from, batch, bytes)
	if len(got) == 1 && string(got[0].Payload) == string(payload(s.hidden)) {
		return s.ScanToEnd(ctx, stream, filter, got[0].Seq+1, batch, bytes)
	}
	return slices.DeleteFunc(got, func(m jsclient.Message) bool { return string(m.Payload) == string(payload(s.hidden)) }), err
}

func (s *faultyStorage) Purge(ctx context.Context, stream, filter string, before uint64) error {
	if s.purges.Add(1) > 1 && s.crash != nil {
		s.crash()
		return context.Canceled
	}
	return s.Storage.Purge(ctx, stream, filter, before)
}

func (s *faultyStorage) Remove(ctx context.Context, stream string, seqs []uint64) error {
	if s.deletes.Add(int64(len(seqs))); s.crash != nil {
		return context.Canceled
	}
	return s.Storage.Remove(ctx, stream, seqs)
}

// move runs a mover of its own until the storage crashes, or else until the delay stream is down to left messages.
func (b *burst) move(t *testing.T, s *faultyStorage, crashes bool, left uint64) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	if s.Storage = delay.StorageOf(b.s.store); crashes {
		s.crash = stop
	}
	delay.NewMover(delay.Config{
		Queue: b.q, Storage: s, Memory: b.s.store.Memory, Warn: b.s.store.LimitedLog, Spawn: running.Go, OnStored: func(domain.QueueID, store.Results) {},
	}).Resume(ctx)
	testkit.Eventually(t, func() (string, bool) {
		n, err := b.s.store.Account.CountToEnd(t.Context(), schema.DelayStream, schema.AllDelayed, 1)
		return fmt.Sprint(n, " delayed messages, ", err), ctx.Err() != nil || err == nil && n <= left
	})
}

// finish starts the queue's coordinator, and compares the queue with the bodies.
func (b *burst) finish(t *testing.T, want []string) {
	receive(t, b.b, b.group, live(1, 0))
	awaitDelayedCount(t, b.s, 1)
	got := (&pubSub{t: t, b: b.b, p: b.p}).stored(b.queue)
	if b.q.Mode != domain.FIFO {
		got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
}

func TestAPurgeSparesADelayedMessageThatTheMoverHasNotSeen(t *testing.T) {
	b := newBurst(t, domain.Normal)
	b.store(t)
	// Nor does a duplicate of another message stand in for it.
	if _, err := b.s.store.Account.Publish(t.Context(), b.out[71].Message, "stored twice"); err != nil {
		t.Fatal(err)
	}
	s := &faultyStorage{hidden: b.bodies[70]}
	b.move(t, s, false, 2)
	if s.purges.Load() != burstBuckets-1 || s.deletes.Load() != schema.BucketSize+8 {
		t.Errorf("%d purges and %d deletes", s.purges.Load(), s.deletes.Load())
	}
	b.finish(t, b.bodies)
}

func TestABurstIsMovedOnceDespiteACrashBetweenItsPurges(t *testing.T) {
	t.Parallel()
	for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
		t.Run(string(mode), func(t *testing.T) {
			b := newBurst(t, mode)
			b.store(t)
			cancelled, _ := schema.NewDueMessage(jsclient.Message{Subject: b.out[5].Message.Subject, Header: b.out[5].Message.Header})
			if _, err := b.s.store.Account.Publish(t.Context(), cancelled.Tombstone(), "a cancellation that crashed before its deletion"); err != nil {
				t.Fatal(err)
			}
			s := new(faultyStorage)
			if b.move(t, s, true, 0); s.purges.Load() != burstBuckets {
				t.Errorf("%d purges", s.purges.Load())
			}
			cluster.StepDown(t, b.queue.Project, schema.DelayStream)
			cluster.StepDown(t, b.queue.Project, schema.StreamName(b.queue.Queue))
			b.finish(t, slices.Delete(b.bodies, 5, 6))
		})
	}
}

// Version 0.7.0 stores messages without buckets.
func TestDelayedMessagesWithoutBucketsAreFoundAndMoved(t *testing.T) {
	b := newBurst(t, domain.FIFO)
	for _, o := range b.out {
		o.Message.Subject = strings.Join(slices.Delete(strings.Split(o.Message.Subject, "."), 4, 5), ".")
	}
	b.store(t)
	id := domain.MessageID(b.out[9].Message.Header.Get(schema.HeaderID))
	if found, err := delay.Find(t.Context(), b.s.store.Account, b.queue.Queue, id); len(found) != 1 || err != nil {
		t.Errorf("found %v, %v", found, err)
	}
	b.finish(t, b.bodies)
}

func TestALongDelayIsFoundAmongTheBucketsOfItsRun(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	storeDelayed(t, s, f.queue.Queue, time.Now().Add(month), "creates-the-stream")
	now := time.Now() // the first messages of a period all have run 0
	var id domain.MessageID
	for _, bucket := range []string{"a", "b", "c"} {
		m := schema.Delayed(f.queue.Queue, "", schema.MessageSubject(f.queue.Queue, nil), domain.Message{Payload: payload("a"), Delay: month}, now)
		m.Subject, id = strings.Join(slices.Replace(strings.Split(m.Subject, "."), 4, 5, bucket), "."), domain.MessageID(m.Header.Get(schema.HeaderID))
		if _, err := s.store.Account.Publish(t.Context(), m, string(id)); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.b.CancelMessage(t.Context(), f.queue, id); err != nil {
		t.Error(err)
	}
	awaitDelayedCount(t, s, 3)
}
