package coordinator

import (
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
)

// A replaced coordinator that has not written since does not know its successor's deliveries.
func TestReplacedCoordinatorRejectsNoValidHandle(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(*testing.T, testNode, Delivery) (settleResults, error){
		"settle": func(t *testing.T, s testNode, d Delivery) (settleResults, error) {
			return Call(t.Context(), s.Manager, s.q, MethodSettle, SettleRequest{Group: s.group, Kind: domain.Live, All: []Delivery{d}})
		},
		"extend": func(t *testing.T, s testNode, d Delivery) (settleResults, error) {
			return Call(t.Context(), s.Manager, s.q, MethodExtend, ExtendRequest{Group: s.group, Kind: domain.Live, All: []Delivery{d}, Until: []int64{d.Until + 1000}})
		},
		"use": func(t *testing.T, s testNode, d Delivery) (settleResults, error) {
			return Call(t.Context(), s.Manager, s.q, MethodApplyHandles, UseRequest{Group: s.group, Kind: domain.Live, All: []Use{{Batch: d.Batch, Seq: d.Seq, Gen: d.Gen, Delete: true}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _, got := replaced(t)
			out, err := call(t, a, Delivery{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: got.Deadline, Success: true})
			if err != nil {
				t.Fatal(err)
			}
			if cause := out.Rejected[0].Error(); cause != nil {
				t.Errorf("rejected: %v", cause)
			}
		})
	}
}

// Otherwise counters would stand still on a node that gets only reads.
func TestReplacedCoordinatorStopsAfterReadOnlyRequests(t *testing.T) {
	t.Parallel()
	a, b, got := replaced(t)
	b.settle(t, got, 0)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	c.mu.Lock()
	c.lastWrite = c.lastWrite.Add(-checkEvery)
	c.mu.Unlock()
	enginetest.Wait(t, func() string {
		p, err := Call(t.Context(), a.Manager, a.q, MethodProgress, ProgressRequest{Group: a.group, Kind: domain.Live})
		if err != nil || p.Floor != 2 {
			return fmt.Sprintf("%d of 2 are settled: %v", p.Floor, err)
		}
		return ""
	})
}

// replaced makes b take over without a noticing, and deliver the second of two messages.
func replaced(t *testing.T) (a, b testNode, got receivedBatch) {
	t.Helper()
	a, b = twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.send(t, "a", "b")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0)
	b.takeOver(t)
	if got = b.consume(t, 1, 5*time.Second); len(got.Messages) != 1 {
		t.Fatalf("%d messages were received", len(got.Messages))
	}
	if a.CoordinatorOf(a.q.Ref.Queue) == nil {
		t.Fatal("the first coordinator has noticed")
	}
	return a, b, got
}
