package mapping

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// tryHibernate hibernates a queue unless it is in use right now, and reports whether it is hibernating.
func tryHibernate(ctx context.Context, b *Broker, ref domain.QueueRef) (bool, error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return false, err
	}
	defer release()
	err = s.hibernateNow(ctx, ref)
	if errors.Is(err, errQueueInUse) {
		return false, nil
	}
	return err == nil, err
}

// threeNodes returns three brokers that create queues in hibernation.
func threeNodes(t testing.TB, p tenancy.Project) []*Broker {
	t.Helper()
	nodes := make([]*Broker, 3)
	for i := range nodes {
		nodes[i] = newBroker(t, p, i, len(nodes))
		nodeOf(nodes[i]).hibernates = true
	}
	return nodes
}

func awaitHibernation(t testing.TB, b *Broker, ref domain.QueueRef) {
	t.Helper()
	for ctx := t.Context(); ; {
		hibernated, err := tryHibernate(ctx, b, ref)
		if err != nil {
			t.Fatalf("sleep: %v", err)
		}
		if hibernated {
			return
		}
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			t.Fatal("the queue does not fall asleep")
		}
	}
}

func streamsOf(t testing.TB, b *Broker, ref domain.QueueRef) []string {
	t.Helper()
	s, release, err := b.session(t.Context(), ref.Project)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	names, err := s.store.Account.Names(t.Context(), schema.QueueSubjects(ref.Queue))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestOnlyColdSendsReportAWait(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, _ := newQueue(t, nodes[0], p, domain.NewQueue{Name: "orders"})
	waits := func(call func(context.Context) error) bool {
		var waited atomic.Bool
		if err := call(domain.OnStreamWait(t.Context(), func() { waited.Store(true) })); err != nil {
			t.Fatal(err)
		}
		return waited.Load()
	}
	checkPolicy := func(ctx context.Context) error {
		_, err := nodes[1].Policy(ctx, queue, policy.LastKnown)
		return err
	}
	send := func(ctx context.Context) error {
		_, err := nodes[1].Send(ctx, queue, domain.Send{Messages: []domain.Message{{Payload: payload("a")}}})
		return err
	}
	if !waits(checkPolicy) || !waits(send) {
		t.Error("the first policy check or the first send reported no wait")
	}
	testkit.Eventually(t, func() (string, bool) { return "a warm send reports a wait", !waits(checkPolicy) && !waits(send) })
}

func TestHibernatedQueueIsVisibleAndResumes(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: "orders", Keep: domain.KeepUnread, Description: new("what was bought")})
	if err := nodes[0].PutTags(t.Context(), queue, []domain.Tag{{Key: "team", Value: "shop"}}); err != nil {
		t.Fatal(err)
	}
	sequences := []uint64{}
	for round := range 3 {
		sender, receiver := nodes[round], nodes[(round+1)%3]
		sent := []string{fmt.Sprint("a", round), fmt.Sprint("b", round)}
		send(t, sender, queue, sent...)
		want := live(10, time.Minute)
		want.Meta = true
		var got []string
		for len(got) < 2 {
			ds := receive(t, receiver, group, want)
			if len(ds) == 0 {
				t.Fatalf("after %d hibernations, only %v of %v were delivered", round, got, sent)
			}
			for _, d := range ds {
				sequences = append(sequences, d.Meta.Sequence)
				got = append(got, bodies([]domain.Delivery{d})...)
				acknowledge(t, receiver, group, domain.Live, acks([]domain.Delivery{d}), 1)
			}
		}
		if slices.Sort(got); !slices.Equal(got, sent) {
			t.Fatalf("after %d sleeps %v comes, want %v", round, got, sent)
		}
		awaitHibernation(t, nodes[2], queue)
		if names := streamsOf(t, nodes[0], queue); len(names) > 0 {
			t.Fatalf("a queue that sleeps has the streams %v", names)
		}
		for i, b := range nodes {
			all, err := b.Queues(t.Context(), p.ID)
			if err != nil || len(all) != 1 || all[0].Name != "orders" || all[0].Groups != 1 || *all[0].Description != "what was bought" || all[0].Keep != domain.KeepUnread {
				t.Errorf("node %d lists %+v, %v", i, all, err)
			}
			one, err := b.Queue(t.Context(), queue)
			if err != nil || one.Name != "orders" || one.Messages != 0 {
				t.Errorf("node %d: the queue is %+v, %v", i, one, err)
			}
			if all, err := b.Stats(t.Context(), p.ID, nil); err != nil || len(all) != 1 || all[0].Name != "orders" || !all[0].Complete || len(all[0].Groups) != 1 || all[0].Groups[0].Available != 0 {
				t.Errorf("node %d has the figures %+v, %v", i, all, err)
			}
			if found, err := b.QueueNamed(t.Context(), p.ID, "orders", true); err != nil || found != queue {
				t.Errorf("node %d finds by name %v, %v", i, found, err)
			}
			if _, err := b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "orders", Mode: domain.Normal}); !store.Has(err, errcode.QueueExists) {
				t.Errorf("node %d: the name is given to another queue: %v", i, err)
			}
		}
		if tags, err := nodes[0].QueueTags(t.Context(), queue); err != nil || len(tags) == 0 || tags[0].Value != "shop" {
			t.Errorf("its tags are %v, %v", tags, err)
		}
		for _, source := range []domain.Source{domain.InQueue, domain.InDead, domain.InDelay} {
			if page, err := nodes[1].Peek(t.Context(), queue, domain.Peek{Source: source, Limit: 10}); err != nil || len(page.Messages) > 0 {
				t.Errorf("in %v there are %+v, %v", source, page, err)
			}
		}
		if err := nodes[1].PutTags(t.Context(), queue, []domain.Tag{{Key: "round", Value: fmt.Sprint(round)}}); err != nil {
			t.Errorf("a tag is refused: %v", err)
		}
		if _, err := nodes[2].UpdateQueue(t.Context(), queue, domain.QueueChange{Retention: new(time.Duration(round+1) * time.Hour)}); err != nil {
			t.Errorf("a retention is refused: %v", err)
		}
		more, err := nodes[0].CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "more"}})
		if err != nil {
			t.Fatalf("a group is refused: %v", err)
		}
		if err := nodes[1].DeleteGroup(t.Context(), more[0].Ref); err != nil {
			t.Errorf("a group cannot be deleted: %v", err)
		}
		if names := streamsOf(t, nodes[0], queue); len(names) > 0 {
			t.Errorf("to look at a queue, or to change it, wakes it: %v", names)
		}
	}
	if !slices.IsSorted(sequences) || len(slices.Compact(sequences)) != 6 {
		t.Errorf("the sequences are %v", sequences)
	}
	nodeOf(nodes[0]).nearLimit = true
	if _, err := nodes[0].CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "more", Mode: domain.Normal}); !store.Has(err, errcode.QuotaExceeded) {
		t.Errorf("a crowded node makes a queue: %v", err)
	}
	if _, err := nodes[0].CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "orders", Mode: domain.Normal}); !store.Has(err, errcode.QueueExists) {
		t.Errorf("a crowded node says of a queue that exists: %v", err)
	}
	send(t, nodes[0], queue, "c")
	if _, err := nodes[0].Purge(t.Context(), queue, domain.Purge{Source: domain.InQueue}); err != nil {
		t.Fatal(err)
	}
	awaitHibernation(t, nodes[0], queue)
	if err := nodes[1].DeleteQueue(t.Context(), queue); err != nil {
		t.Fatalf("delete a queue that sleeps: %v", err)
	}
	if _, err := nodes[0].Queue(t.Context(), queue); !store.Has(err, errcode.QueueNotFound) {
		t.Errorf("after that it is still there: %v", err)
	}
	if _, err := nodes[2].CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "orders", Mode: domain.Normal}); err != nil {
		t.Errorf("its name is not free: %v", err)
	}
}

func TestRetentionUpdateRacesWithHibernation(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	before, err := s.store.Account.Info(t.Context(), schema.StreamName(f.queue.Queue), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.b.UpdateQueue(t.Context(), f.queue, domain.QueueChange{Retention: new(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	for err = errQueueInUse; errors.Is(err, errQueueInUse); {
		err = s.hibernate(t.Context(), f.queue, before.Config, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	send(t, f.b, f.queue, "a")
	after, err := s.store.Account.Info(t.Context(), schema.StreamName(f.queue.Queue), nil)
	if err != nil || after.Config.MaxAge != time.Hour {
		t.Errorf("messages are kept for %v, %v; want an hour", after.Config.MaxAge, err)
	}
}

// A node learns of a resumed queue's new stream while its request for the initial stream is in progress.
func TestResumedQueueIsFoundDuringStreamLookup(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	first, second := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
	queue, _ := newQueue(t, first, p, domain.NewQueue{})
	awaitHibernation(t, first, queue)
	send(t, first, queue, "a")
	s, release, err := second.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	system, err := cluster.Local().SystemConn(0)
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	asked := make(chan struct{}, 1)
	_, err = system.Subscribe("$JS.API.STREAM.INFO."+schema.StreamName(queue.Queue), func(*nats.Msg) {
		s.store.Streams.LearnStream(queue.Queue, 1)
		asked <- struct{}{}
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := system.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.store.Streams.CheckExists(t.Context(), queue.Queue); err != nil {
		t.Error(err)
	}
	<-asked
}

// The retention changes at a random time while a queue resumes.
func TestRetentionUpdateRacesWithResume(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	random := rand.New(rand.NewPCG(3, 4))
	for i := range 12 {
		awaitHibernation(t, f.b, f.queue)
		woken := make(chan error, 1)
		go func() { woken <- s.store.Streams.CheckExists(t.Context(), f.queue.Queue) }() // exits after sending its result
		tick.Sleep(t.Context(), time.Duration(random.Int64N(int64(60*time.Millisecond))))
		want := time.Duration(i+1) * time.Hour
		if _, err := f.b.UpdateQueue(t.Context(), f.queue, domain.QueueChange{Retention: &want}); err != nil {
			t.Fatal(err)
		}
		if err := <-woken; err != nil {
			t.Fatal(err)
		}
		info, err := s.store.Account.Info(t.Context(), schema.StreamName(f.queue.Queue), nil)
		if err != nil || info.Config.MaxAge != want {
			t.Fatalf("messages are kept for %v, %v; want %v", info.Config.MaxAge, err, want)
		}
	}
}

// A queue is deleted at a random time while another node resumes it.
func TestQueueDeletedDuringResumeStaysDeleted(t *testing.T) { deleteDuringResume(t, 10) }

func deleteDuringResume(t *testing.T, rounds int) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	random := rand.New(rand.NewPCG(5, 6))
	for range rounds {
		queue, _ := newQueue(t, nodes[0], p, domain.NewQueue{})
		woken := make(chan error, 1)
		go func() { // exits after sending its result
			s, release, err := nodes[1].session(t.Context(), p.ID)
			if err == nil {
				_, err = s.store.ActiveQueue(t.Context(), queue)
				release()
			}
			woken <- err
		}()
		tick.Sleep(t.Context(), time.Duration(random.Int64N(int64(100*time.Millisecond))))
		if err := nodes[2].DeleteQueue(t.Context(), queue); err != nil {
			t.Fatal(err)
		}
		if err := <-woken; err != nil && !store.Has(err, errcode.QueueNotFound) {
			t.Fatal(err)
		}
		if left := streamsOf(t, nodes[0], queue); len(left) > 0 {
			t.Fatalf("the deleted queue has %v", left)
		}
	}
}

var sleepTries = flag.Int("sleep.tries", 15, "how often a queue is put to sleep while messages are sent")

// A send and a poll begin at random times while a node hibernates the queue.
func TestNoMessageIsLostDuringHibernation(t *testing.T) { sendDuringHibernation(t, *sleepTries) }

func sendDuringHibernation(t *testing.T, rounds int) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Mode: domain.FIFO})
	random := rand.New(rand.NewPCG(1, 2))
	// Load decides which side wins, so the test goes on, with a wider or narrower delay, until each has won once.
	hibernated, longest, i := 0, 50*time.Millisecond, 0
	for ; i < rounds || hibernated == 0 || hibernated == i; i++ {
		switch {
		case i < rounds:
		case i == rounds+100:
			t.Fatalf("the queue has hibernated in %d of %d rounds, want some but not all", hibernated, i)
		case hibernated == 0:
			longest = min(2*longest, 2*time.Second)
		default:
			longest = max(longest/2, 1)
		}
		type outcome struct {
			hibernated bool
			err        error
		}
		ended, sleeper := make(chan outcome, 1), nodes[random.IntN(3)]
		go func() { // exits after sending its result
			hibernated, err := tryHibernate(t.Context(), sleeper, queue)
			ended <- outcome{hibernated, err}
		}()
		body, poller, polled := fmt.Sprint("m", i), nodes[random.IntN(3)], make(chan []domain.Delivery, 1)
		pollAfter := time.Duration(random.Int64N(int64(longest)))
		go func() { // exits after one poll
			tick.Sleep(t.Context(), pollAfter)
			batch, _ := poller.Receive(t.Context(), group, live(1, idleWait))
			polled <- batch.Deliveries
		}()
		tick.Sleep(t.Context(), time.Duration(random.Int64N(int64(longest))))
		send(t, nodes[random.IntN(3)], queue, body)
		got := <-polled
		if !slices.Equal(bodies(got), []string{body}) {
			t.Fatalf("%v comes, want %s", bodies(got), body)
		}
		acknowledge(t, nodes[random.IntN(3)], group, domain.Live, acks(got), 1)
		o := <-ended
		if o.err != nil {
			t.Fatalf("sleep: %v", o.err)
		}
		if o.hibernated {
			hibernated++
		}
		if _, err := nodes[random.IntN(3)].Purge(t.Context(), queue, domain.Purge{Source: domain.InQueue}); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("of %d messages %d met a queue that slept or was falling asleep", i, hibernated)
}
