package coordinator

import (
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/journal"
)

func TestWriteThroughPreventsRedelivery(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"before", "after"} {
		t.Run(when+" the node is notified", func(t *testing.T) {
			t.Parallel()
			a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
			a.send(t, "settled", "held", "free")
			a.settle(t, a.consume(t, 1, 5*time.Second), 0) // just after a write, the coordinator responds ahead of the journal
			if when == "after" {
				defer a.node.WriteThrough(t.Context())()
			}
			inFlight := a.consume(t, 1, 5*time.Second)
			if when == "before" {
				defer a.node.WriteThrough(t.Context())()
			}
			a.CoordinatorOf(a.q.Ref.Queue).end(journal.ErrFenced) // it stores nothing more
			if got := b.consume(t, 10, 5*time.Second).bodies(); !slices.Equal(got, []string{"free"}) {
				t.Errorf("%v was received while a client held %v", got, inFlight.bodies())
			}
			b.settle(t, inFlight, 0)
		})
	}
}
