package mapping

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

// Nodes concurrently create queues with the same name, some with a stream and some without.
func TestQueueNameIsUniqueUnderConcurrentCreation(t *testing.T) { createOneNameConcurrently(t, 3) }

func createOneNameConcurrently(t *testing.T, rounds int) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	nodeOf(nodes[2]).hibernates = false
	for round := range rounds {
		name := fmt.Sprint("queue", round)
		created := make([]domain.Queue, len(nodes))
		failed := make([]error, len(nodes))
		var all sync.WaitGroup
		for i, b := range nodes {
			all.Go(func() {
				created[i], failed[i] = b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: name, Mode: domain.Normal})
			})
		}
		all.Wait()
		var want []domain.QueueRef
		for i, err := range failed {
			if err == nil {
				want = append(want, created[i].Ref)
			} else if !store.Has(err, errcode.QueueExists) {
				t.Fatalf("node %d: %v", i, err)
			}
		}
		if len(want) == 0 { // all creations conflicted with each other and were rejected
			q, err := nodes[round%3].CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: name, Mode: domain.Normal})
			if err != nil {
				t.Fatalf("a name stays taken that no queue has: %v", err)
			}
			want = append(want, q.Ref)
		}
		if len(want) > 1 {
			t.Fatalf("%d queues have the name %s", len(want), name)
		}
		for i, b := range nodes {
			if found, err := b.QueueNamed(t.Context(), p.ID, name, true); err != nil || found != want[0] {
				t.Errorf("node %d finds %v, %v; want %v", i, found, err, want[0])
			}
			if all, err := b.Queues(t.Context(), p.ID); err != nil || len(all) != 1 || all[0].Ref != want[0] {
				t.Errorf("node %d lists %v, %v; want %v", i, all, err, want[0])
			}
		}
		if err := nodes[(round+1)%3].DeleteQueue(t.Context(), want[0]); err != nil {
			t.Fatal(err)
		}
		if _, err := nodes[(round+2)%3].CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: name, Mode: domain.Normal}); err != nil {
			t.Fatalf("the name of a deleted queue is not free: %v", err)
		}
		left, err := nodes[0].Queues(t.Context(), p.ID)
		if err != nil || len(left) != 1 {
			t.Fatalf("there are the queues %v, %v; want one", left, err)
		}
		if err := nodes[0].DeleteQueue(t.Context(), left[0].Ref); err != nil {
			t.Fatal(err)
		}
	}
}

// If a node crashes while creating a queue, a retry gets "already exists", and the queue is listed.
func TestPartlyCreatedQueueIsFound(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	b := threeNodes(t, p)[0]
	queue, _ := newQueue(t, b, p, domain.NewQueue{Name: "orders"})
	s, release, err := b.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if err := s.store.Records.Purge(t.Context(), schema.HibernatedKey(queue.Queue)); err != nil {
		t.Fatal(err)
	}
	if all, err := b.Queues(t.Context(), p.ID); err != nil || len(all) > 0 {
		t.Fatalf("there are the queues %v, %v; want none", all, err)
	}
	if _, err := b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "orders", Mode: domain.Normal}); !store.Has(err, errcode.QueueExists) {
		t.Errorf("the queue is made again: %v", err)
	}
	if all, err := b.Queues(t.Context(), p.ID); err != nil || len(all) != 1 || all[0].Ref != queue {
		t.Errorf("there are the queues %v, %v; want %v", all, err, queue)
	}
}

// The other node uses a cached queue count that predates the new stream.
func TestNameIsTakenByQueueJustCreatedWithAStream(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	nodeOf(nodes[1]).hibernates = false
	for i := range 3 {
		newQueue(t, nodes[0], p, domain.NewQueue{Name: fmt.Sprint("asleep", i)})
		awake := domain.NewQueue{Name: fmt.Sprint("awake", i), Mode: domain.Normal}
		newQueue(t, nodes[1], p, awake)
		_, err := nodes[0].CreateQueue(t.Context(), p.ID, awake)
		wantCode(t, err, errcode.QueueExists)
	}
}

// Until queues are created in hibernation, a node of an earlier version may create streams without writing name
// records.
func TestNameIsTakenByStreamOfEarlierVersion(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	newQueue(t, f.b, f.p, domain.NewQueue{Name: "counted"})
	unmarked := domain.NewQueue{Name: "unmarked", Mode: domain.Normal}
	if n := s.queueCount.take(); n != 0 {
		t.Errorf("a count of %d queues is kept", n)
	}
	if err := s.store.Streams.Create(t.Context(), schema.QueueConfig(domain.NewQueueID(), unmarked, time.Now())); err != nil {
		t.Fatal(err)
	}
	nodeOf(f.b).hibernates = true
	_, err := f.b.CreateQueue(t.Context(), f.p.ID, unmarked)
	wantCode(t, err, errcode.QueueExists)
}

func TestDeletionFreesDelayedMessagesAndDeadLetters(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	s, _ := f.opened(t)
	send(t, f.b, f.queue, "fails")
	acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1), false), 0)
	storeDelayed(t, s, f.queue.Queue, time.Now().Add(time.Hour), "later")
	stored := func() (streams []string) {
		for stream, filter := range map[string]string{schema.DeadStream: schema.DeadQueueFilter(f.queue.Queue), schema.DelayStream: schema.DelayFilter(f.queue.Queue)} {
			if m, err := s.store.Account.Next(t.Context(), stream, filter, 1); m != nil || err != nil {
				streams = append(streams, stream)
			}
		}
		return streams
	}
	testkit.Eventually(t, func() (string, bool) { return "the dead letter and the delayed message", len(stored()) == 2 })
	if err := f.b.DeleteQueue(t.Context(), f.queue); err != nil {
		t.Fatal(err)
	}
	if left := stored(); len(left) > 0 {
		t.Errorf("the queue still has messages in %v", left)
	}
}
