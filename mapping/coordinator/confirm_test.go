package coordinator

import (
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
)

// The serving node does not repeat a confirmation that the coordinator has accepted.
func TestAConfirmedDeliveryCountsAfterAFailover(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 1})
	a.send(t, "times out", "next")
	batch := NewBatchID()
	got, err := Call(t.Context(), a.Manager, a.q, MethodReceive, ConsumeRequest{
		Group: a.group, Kind: domain.Live, Batch: batch, Limit: 1, Wait: time.Minute, AckWait: time.Second, TagFilter: groupstate.TagFilter{Revision: 1},
	})
	if err != nil || len(got.Messages) != 1 {
		t.Fatalf("got %d messages, %v", len(got.Messages), err)
	}
	if _, err := Call(t.Context(), b.Manager, b.q, methodConfirmDelivery, []Batch{{Group: a.group, Batch: batch}}); err != nil {
		t.Fatal(err)
	}
	a.CoordinatorOf(a.q.Ref.Queue).end(journal.ErrFenced)
	b.takeOver(t)
	if got := b.await(t, 1).bodies(); !slices.Equal(got, []string{"next"}) {
		t.Errorf("got %q after the only attempt timed out, want the next message", got)
	}
}
