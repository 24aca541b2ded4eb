package home

import (
	"slices"
	"testing"
	"time"

	"dms/mapping/dms"
)

func TestWhatIsHandedOutWhileAMemberStopsIsNotHandedOutAgain(t *testing.T) {
	for _, when := range []string{"before", "after"} {
		t.Run(when+" the node is told", func(t *testing.T) {
			a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
			a.send(t, "settled", "held", "free")
			a.settle(t, a.consume(t, 1, 5*time.Second), 0) // after a write a home answers first
			if when == "after" {
				defer a.n.WriteThrough(t.Context())()
			}
			held := a.consume(t, 1, 5*time.Second)
			if when == "before" {
				defer a.n.WriteThrough(t.Context())()
			}
			a.HomeOf(a.q.Ref.Queue).end(errReplaced) // it stores nothing more
			if got := b.consume(t, 10, 5*time.Second).bodies(); !slices.Equal(got, []string{"free"}) {
				t.Errorf("%v came while a client held %v", got, held.bodies())
			}
			b.settle(t, held, 0)
		})
	}
}
