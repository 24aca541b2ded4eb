package coordinator

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
)

func (s testNode) seekTo(t *testing.T, seq uint64) {
	t.Helper()
	if _, err := Call(t.Context(), s.Manager, s.q, MethodMove, MoveRequest{Group: s.group, Kind: domain.Live, Seq: seq}); err != nil {
		t.Fatal(err)
	}
}

func TestBackwardSeekDuringReadSkipsNothing(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, slices.Repeat([]string{"m"}, messagesPerRead+10)...)
	for range 20 {
		for next := uint64(1); next <= messagesPerRead/2+1; { // the last poll starts another read
			got := a.consume(t, domain.MaxBatch, 5*time.Second).Messages
			if len(got) == 0 {
				t.Fatalf("message %d does not come", next)
			}
			if got[0].Seq != next {
				t.Fatalf("message %d comes, want %d", got[0].Seq, next)
			}
			next += uint64(len(got))
		}
		runtime.Gosched()
		a.seekTo(t, 1)
	}
}

func TestBackwardSeekRedeliversMessageBeingDeadLettered(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	a.send(t, "1", "2")
	a.consume(t, 1, 5*time.Second)
	got := a.consume(t, 1, 5*time.Second)
	deadLettered := make(chan error, 1)
	MethodSettle.handle(a.CoordinatorOf(a.q.Ref.Queue), SettleRequest{Group: a.group, Kind: domain.Live, All: []Delivery{{Batch: got.batch, Seq: 2, Until: got.Deadline}}},
		func(_ settleResults, err error) { deadLettered <- err })
	runtime.Gosched()
	a.seekTo(t, 1)
	all := a.consume(t, 1, 5*time.Second).bodies()
	if err := <-deadLettered; err != nil {
		t.Fatal(err)
	}
	if all = append(all, a.consume(t, 1, 5*time.Second).bodies()...); !slices.Equal(all, []string{"1", "2"}) {
		t.Errorf("after the seek, received %v", all)
	}
}
