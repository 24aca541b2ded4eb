package mapping

import (
	"testing"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/groupstate"

	"github.com/google/go-cmp/cmp"
)

// A timeout is not a failed attempt if the node crashed before passing the message to its client. It is one if the node
// delivered the message and then shut down gracefully.
func TestOnlyReceivedDeliveriesCountAsFailures(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoBrokers(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, a, queue, "lost in hand", "handed out")
	s, release, err := a.session(t.Context(), group.Project)
	if err != nil {
		t.Fatal(err)
	}
	q, err := s.store.Queue(t.Context(), group.Queue)
	if err != nil {
		t.Fatal(err)
	}
	batch := coordinator.NewBatchID()
	// Lease this message directly, so that its receipt by a client is never confirmed.
	got, err := coordinator.Call(t.Context(), s.coordinators, q, coordinator.MethodReceive, coordinator.ConsumeRequest{
		Group: group.Group, Kind: domain.Live, Batch: batch, Limit: 1, Wait: 10 * time.Second, AckWait: 3 * time.Second, TagFilter: groupstate.TagFilter{Revision: 1},
	})
	if err != nil || len(got.Messages) != 1 {
		t.Fatalf("%d messages came, %v", len(got.Messages), err)
	}
	req := live(1, 10*time.Second)
	req.AckWait = 3 * time.Second
	receive(t, a, group, req)
	release()
	if err := a.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"lost in hand"}, bodies(receive(t, b, group, live(10, 20*time.Second)))); d != "" {
		t.Errorf("delivered again (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"handed out"}, bodies(receive(t, b, group, dead(10, 20*time.Second)))); d != "" {
		t.Errorf("dead letters (-want +got):\n%s", d)
	}
}

// A delivery that is requeued behind a failed one does not count as failed, even if its node has stopped meanwhile.
func TestRequeueAfterNodeShutdownIsNotAFailure(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoBrokers(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, a, queue, "failed", "behind it")
	ds := receiveExactly(t, a, group, 2)
	if err := a.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	acknowledge(t, b, group, domain.Live, acks(ds, false, true), 0)
	got := receiveExactly(t, b, group, 1)
	if d := cmp.Diff([]string{"behind it"}, bodies(got)); d != "" {
		t.Errorf("delivered again (-want +got):\n%s", d)
	}
	acknowledge(t, b, group, domain.Live, acks(got), 1)
}

// A node evicts a deleted queue from its cache, possibly while a poll is receiving its messages.
func TestBatchOfEvictedQueueCanBeRequeued(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoBrokers(t, domain.NewQueue{})
	send(t, b, queue, "a", "b")
	receiveExactly(t, a, group, 1) // start the coordinator on the other node; Drop would stop a local one, which would reject the poll
	s, release, err := b.session(t.Context(), queue.Project)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	q, err := s.store.Queue(t.Context(), queue.Queue)
	if err != nil {
		t.Fatal(err)
	}
	s.store.Drop(queue.Queue)
	batch, err := s.consume(t.Context(), q, group, live(1, 10*time.Second))
	if err != nil || len(batch.Deliveries) != 1 {
		t.Fatalf("%d messages came, %v; want one", len(batch.Deliveries), err)
	}
	batch.Return()
	if got := bodies(receiveExactly(t, b, group, 1)); got[0] != "b" {
		t.Errorf("%v came, want the message that was returned", got)
	}
}
