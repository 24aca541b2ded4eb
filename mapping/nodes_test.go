package mapping

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
)

// twoNodes returns two brokers that serve one project through different NATS servers.
func twoNodes(t *testing.T, q domain.NewQueue) (a, b *Broker, queue domain.QueueRef, group domain.GroupRef) {
	t.Helper()
	p := newProject(t)
	a, b = newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
	queue, group = newQueue(t, a, p, q)
	return a, b, queue, group
}

func TestOneOfTwoNodesCreatesAName(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.Limits.Queues = 500
	a, b := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
	for i := range 20 {
		q := domain.NewQueue{Name: fmt.Sprintf("name-%d", i), Mode: domain.Normal}
		var created, rejected int
		var mu sync.Mutex
		var wg sync.WaitGroup
		for _, node := range []*Broker{a, b} {
			wg.Go(func() {
				_, err := node.CreateQueue(t.Context(), p.ID, q)
				mu.Lock()
				defer mu.Unlock()
				switch {
				case err == nil:
					created++
				case store.Has(err, errcode.QueueExists):
					rejected++
				default:
					t.Errorf("create %s: %v", q.Name, err)
				}
			})
		}
		wg.Wait()
		if created != 1 || rejected != 1 {
			t.Fatalf("name %s: %d created, %d refused as existing", q.Name, created, rejected)
		}
	}
}

func TestStateIsSharedBetweenNodes(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		send(t, b, queue, "m1", "m2", "m3")
		ds := receiveExactly(t, b, group, 2)
		acknowledge(t, a, group, domain.Live, acks(ds), 2)
		acknowledge(t, b, group, domain.Live, acks(ds), 2) // a retry, as after a lost response
		ds = receiveExactly(t, a, group, 1)
		acknowledge(t, b, group, domain.Live, acks(ds, false), 0)
		for _, node := range []*Broker{a, b} {
			_, err := node.Acknowledge(t.Context(), group, domain.Live, acks(ds))
			wantCode(t, err, errcode.HandleInvalid)
		}
		ds = receiveExactly(t, b, group, 1)
		acknowledge(t, a, group, domain.Live, acks(ds, false), 0)
		if got := receive(t, b, group, dead(10, 5*time.Second)); len(got) != 1 {
			t.Fatalf("%d dead letters, want 1", len(got))
		}
		for i, changes := range []*Broker{a, b, a} { // from the second change on, both nodes have the settings cached
			retention := time.Duration(i+1) * time.Hour
			if _, err := changes.UpdateQueue(t.Context(), queue, domain.QueueChange{Retention: &retention}); err != nil {
				t.Fatal(err)
			}
			for _, node := range []*Broker{a, b} {
				testkit.Eventually(t, func() (string, bool) {
					cached, _, err := node.SQSQueue(t.Context(), queue)
					return fmt.Sprintf("a node still has the retention %v, want %v: %v", cached.Retention, retention, err), cached.Retention == retention
				})
			}
		}
		if err := a.DeleteGroup(t.Context(), group); err != nil {
			t.Fatal(err)
		}
		_, err := b.Receive(t.Context(), group, live(1, time.Second))
		wantCode(t, err, errcode.GroupNotFound)
		if err := a.DeleteQueue(t.Context(), queue); err != nil {
			t.Fatal(err)
		}
		_, err = b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("x")}}})
		wantCode(t, err, errcode.QueueNotFound)
		_, err = b.Receive(t.Context(), group, live(1, time.Second))
		wantCode(t, err, errcode.QueueNotFound)
	})
}

func TestAQueueDeletedElsewhereIsMissingWithItsUnusedGroups(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: mode})
		acknowledge(t, b, group, domain.Live, nil, 0) // makes node b cache the group
		if err := a.DeleteQueue(t.Context(), queue); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			_, err := b.Receive(t.Context(), group, live(1, time.Second))
			wantCode(t, err, errcode.QueueNotFound)
		}
	})
}

func TestDelayedSendToQueueDeletedElsewhereIsRejected(t *testing.T) {
	t.Parallel()
	later := domain.Message{Payload: payload("later"), Delay: time.Minute}
	for name, messages := range map[string][]domain.Message{
		"by itself":      {later},
		"beside another": {later, {Payload: payload("now")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			modes(t, func(t *testing.T, mode domain.Mode) {
				a, b, queue, _ := twoNodes(t, domain.NewQueue{Mode: mode})
				if _, err := b.Send(t.Context(), queue, domain.Send{Messages: messages}); err != nil {
					t.Fatal(err) // the send also makes node b cache the queue
				}
				if err := a.DeleteQueue(t.Context(), queue); err != nil {
					t.Fatal(err)
				}
				_, err := b.Send(t.Context(), queue, domain.Send{Messages: messages})
				wantCode(t, err, errcode.QueueNotFound)
			})
		})
	}
}

// A few workers serve stream info requests sequentially, which takes seconds under load. Sends must therefore make no
// such requests.
func TestSendMakesNoStreamInfoRequests(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	req := domain.Send{Messages: []domain.Message{{Payload: payload("later"), Delay: time.Minute}}}
	delayed := func() {
		if _, err := f.b.Send(t.Context(), f.queue, req); err != nil {
			t.Fatal(err)
		}
	}
	delayed() // creates the delay stream and warms the caches
	system, err := cluster.Local().SystemConn(0)
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	questions, err := system.SubscribeSync("$JS.API.STREAM.INFO." + schema.StreamName(f.queue.Queue))
	if err != nil {
		t.Fatal(err)
	}
	if err := system.Flush(); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		delayed()
	}
	if n, _, err := questions.Pending(); err != nil || n > 0 {
		t.Errorf("%d questions, %v", n, err)
	}
	s, _ := f.opened(t)
	if err := s.store.Streams.CheckExists(t.Context(), f.queue.Queue); err != nil {
		t.Fatal(err)
	}
	if _, err := questions.NextMsg(10 * time.Second); err != nil {
		t.Errorf("questions are not heard of: %v", err)
	}
}

func TestFIFOOrderHoldsForCompetingConsumersOnTwoNodes(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	var want []string
	for i := range 200 {
		want = append(want, fmt.Sprintf("m%03d", i))
	}
	send(t, a, queue, want...)
	var mu sync.Mutex
	var got []string
	var wg sync.WaitGroup
	for i, node := range []*Broker{a, b, a, b} {
		wg.Go(func() {
			for {
				mu.Lock()
				over := len(got) >= len(want)
				mu.Unlock()
				if over {
					return
				}
				batch, err := node.Receive(t.Context(), group, live(7, time.Second))
				if err != nil {
					t.Errorf("consumer %d: %v", i, err)
					return
				}
				ds := batch.Deliveries
				if len(ds) == 0 {
					continue
				}
				mu.Lock()
				got = append(got, bodies(ds)...)
				mu.Unlock()
				if n, err := node.Acknowledge(t.Context(), group, domain.Live, acks(ds)); err != nil || n != len(ds) {
					t.Errorf("consumer %d: settled %d of %d: %v", i, n, len(ds), err)
					return
				}
			}
		})
	}
	wg.Wait()
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("order (-want +got):\n%s", d)
	}
}

func TestFIFOHasOneBatchOutstanding(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	send(t, a, queue, "m1", "m2", "m3")
	first := receiveExactly(t, a, group, 1)
	if ds := receive(t, b, group, live(10, time.Second)); len(ds) != 0 {
		t.Fatalf("another node got %v while a batch was outstanding", bodies(ds))
	}
	got := make(chan []domain.Delivery, 1)
	go func() { got <- receive(t, b, group, live(10, 20*time.Second)) }()
	acknowledge(t, a, group, domain.Live, acks(first), 1)
	if d := cmp.Diff([]string{"m2", "m3"}, bodies(<-got)); d != "" {
		t.Errorf("after the acknowledgement (-want +got):\n%s", d)
	}
}

func TestCancelledPollLeavesMessagesAvailable(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		for range 3 {
			ctx, leave := context.WithCancel(t.Context())
			gone := make(chan struct{})
			go func() {
				defer close(gone)
				batch, err := f.b.Receive(ctx, f.group, live(10, 20*time.Second))
				if err == nil {
					batch.Return()
				}
			}()
			leave()
			<-gone
		}
		send(t, f.b, f.queue, "m1")
		batch, err := f.b.Receive(t.Context(), f.group, live(10, 10*time.Second))
		if err != nil || len(batch.Deliveries) != 1 {
			t.Fatalf("receive: %v, %v", bodies(batch.Deliveries), err)
		}
		batch.Return()
		ds := receiveExactly(t, f.b, f.group, 1)
		acknowledge(t, f.b, f.group, domain.Live, acks(ds), 1)
		if c := counters(t, f.b, f.group); c.DeadProduced != 0 || c.Consumed != 1 {
			t.Errorf("returned deliveries were charged: %+v", c)
		}
	})
}

func TestAForeignProjectsHandleAndIDsAreUnknown(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		mine := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		theirs := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		send(t, mine.b, mine.queue, "m1")
		ds := receiveExactly(t, mine.b, mine.group, 1)
		_, err := theirs.b.Acknowledge(t.Context(), theirs.group, domain.Live, acks(ds))
		wantCode(t, err, errcode.HandleInvalid)
		foreign := mine.group
		foreign.Project = theirs.p.ID
		_, err = theirs.b.Acknowledge(t.Context(), foreign, domain.Live, acks(ds))
		wantCode(t, err, errcode.QueueNotFound)
		_, err = theirs.b.Receive(t.Context(), foreign, live(1, time.Second))
		wantCode(t, err, errcode.QueueNotFound)
		_, err = theirs.b.Send(t.Context(), foreign.QueueRef, domain.Send{Messages: []domain.Message{{Payload: payload("x")}}})
		wantCode(t, err, errcode.QueueNotFound)
		other, err := mine.b.CreateGroupsAt(t.Context(), mine.queue, []domain.NewGroup{{Name: "other"}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = mine.b.Acknowledge(t.Context(), other[0].Ref, domain.Live, acks(ds))
		wantCode(t, err, errcode.HandleOfOther)
		_, err = mine.b.Acknowledge(t.Context(), mine.group, domain.Dead, acks(ds))
		wantCode(t, err, errcode.HandleOfOtherKind)
		acknowledge(t, mine.b, mine.group, domain.Live, acks(ds), 1)
	})
}

func TestRecreatedProjectIsEmptyAndUsable(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	b := newBroker(t, p, 0, 1)
	queue, _ := newQueue(t, b, p, domain.NewQueue{})
	send(t, b, queue, "m1")
	if err := cluster.Accounts().Delete(t.Context(), p.ID); err != nil {
		t.Fatal(err)
	}
	cluster.Provision(t, p)
	queues, err := b.Queues(t.Context(), p.ID)
	if err != nil || len(queues) != 0 {
		t.Fatalf("queues of the new project: %v, %v", queues, err)
	}
	again, group := newQueue(t, b, p, domain.NewQueue{})
	send(t, b, again, "m2")
	if d := cmp.Diff([]string{"m2"}, bodies(receiveExactly(t, b, group, 1))); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
}

func TestASettledFIFODeliveryMayBeSettledAgainInAnyOrder(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	send(t, a, queue, "m1", "m2", "m3", "m4")
	as := acks(receiveExactly(t, a, group, 4))
	acknowledge(t, b, group, domain.Live, as, 4)
	acknowledge(t, a, group, domain.Live, []domain.Ack{as[3], as[2]}, 2)
	acknowledge(t, b, group, domain.Live, as, 4)
}

func TestAFailedFIFOHandleStaysFailedOnceOthersHaveSettledTheMessage(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	send(t, a, queue, "m1", "m2")
	var failed [][]domain.Ack
	for range 20 {
		ds := receiveExactly(t, a, group, 2)
		acknowledge(t, b, group, domain.Live, acks(ds, false, true), 0)
		failed = append(failed, acks(ds))
	}
	ds := receiveExactly(t, b, group, 2)
	acknowledge(t, a, group, domain.Live, acks(ds), 2)
	for _, as := range failed {
		for _, node := range []*Broker{a, b} {
			for i := range as {
				_, err := node.Acknowledge(t.Context(), group, domain.Live, as[i:i+1])
				wantCode(t, err, errcode.HandleInvalid)
			}
		}
	}
	acknowledge(t, b, group, domain.Live, acks(ds), 2)
}

func TestPollFailsWhenItsQueueIsDeleted(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := []*Broker{newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)}
	for _, c := range []struct{ polls, home, deletes int }{{0, 0, 0}, {0, 0, 1}, {1, 0, 0}, {1, 0, 1}} {
		queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: "q"})
		receive(t, nodes[c.home], group, live(1, 0))
		ended := make(chan error, 1)
		go func() { // exits when the queue is deleted
			_, err := nodes[c.polls].Receive(t.Context(), group, live(1, 30*time.Second))
			ended <- err
		}()
		for waiting := false; !waiting; {
			all, err := nodes[c.home].Stats(t.Context(), p.ID, nodes[c.home].NotifyGroups([]StreamStats{{Project: p.ID, Name: schema.StreamName(queue.Queue), Led: true}}))
			if err != nil {
				t.Fatal(err)
			}
			waiting = len(all) > 0 && len(all[0].Groups) > 0 && all[0].Groups[0].Waiting > 0
		}
		if err := nodes[c.deletes].DeleteQueue(t.Context(), queue); err != nil {
			t.Fatal(err)
		}
		wantCode(t, <-ended, errcode.QueueNotFound)
	}
}
