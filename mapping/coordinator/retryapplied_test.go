package coordinator

import (
	"fmt"
	"testing"
	"time"

	"dms/mapping/domain"

	"github.com/google/go-cmp/cmp"
)

// receiveFour returns two nodes, of which the first coordinates, and a batch of four messages in flight.
func receiveFour(t *testing.T, mode domain.Mode) (a, b testNode, got receivedBatch) {
	t.Helper()
	a, b = twoNodes(t, domain.NewQueue{Mode: mode})
	a.send(t, "0", "1", "2", "3")
	if got = a.consume(t, 4, 5*time.Second); len(got.Messages) != 4 {
		t.Fatalf("received %v, want four messages", got.bodies())
	}
	return a, b, got
}

// successes returns an acknowledgement for each of the places.
func (r receivedBatch) successes(places ...int) (all []Delivery) {
	for _, p := range places {
		all = append(all, Delivery{Batch: r.batch, Index: p, Seq: r.Messages[p].Seq, Gen: r.Gen, Until: r.Deadline, Success: true})
	}
	return all
}

func wantResults[Q any](t *testing.T, n testNode, m method[Q, settleResults], request Q, want settleResults) {
	t.Helper()
	got, err := Call(t.Context(), n.Manager, n.q, m, request)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("results (-want +got):\n%s", d)
	}
}

// retryOf returns what Ask sends after an attempt without a response.
func retryOf[Q, A any](op method[Q, A], request Q, elapsed time.Duration) Q {
	if op.retry == nil {
		return request
	}
	return op.retry(request, elapsed, true)
}

// A coordinator can fail after it has journaled a request. Its successor must give the retry the same result.
func TestRetryAfterFailoverRepeatsTheAcknowledgement(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                     string
		places                   []int
		lastFails, stopped, each bool
		standard, fifo           int // settled messages
	}{
		{name: "in order", places: []int{0, 1, 2, 3}, standard: 4, fifo: 4},
		{name: "failure", places: []int{0, 1}, lastFails: true, standard: 1, fifo: 1},
		{name: "gap", places: []int{0, 2, 3}, standard: 1, fifo: 1},
		{name: "gap before a failure", places: []int{0, 2, 3, 1}, lastFails: true, standard: 1, fifo: 1},
		{name: "reversed", places: []int{1, 0}, standard: 1},
		{name: "first omitted", places: []int{1, 2}, standard: 2},
		{name: "after a failure in another line", places: []int{0, 1}, stopped: true},
		{name: "independent", places: []int{0, 2, 1}, lastFails: true, each: true},
	} {
		for mode, settled := range map[domain.Mode]int{domain.Normal: c.standard, domain.FIFO: c.fifo} {
			t.Run(fmt.Sprint(mode, " ", c.name), func(t *testing.T) {
				t.Parallel()
				a, b, got := receiveFour(t, mode)
				request := SettleRequest{Group: a.group, Kind: domain.Live, Stopped: c.stopped, Each: c.each, All: got.successes(c.places...)}
				request.All[len(request.All)-1].Success = !c.lastFails
				want := settleResults{Settled: settled, Rejected: make([]rejection, len(request.All))}
				wantResults(t, a, MethodSettle, request, want)
				a.end()
				wantResults(t, b, MethodSettle, retryOf(MethodSettle, request, 0), want)
			})
		}
	}
}

// A request in order requeues nothing, so its first attempt cannot have ended the delivery.
func TestRetryInOrderIsRejectedIfAnotherRequestRequeuedIt(t *testing.T) {
	t.Parallel()
	for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
		a, _, got := receiveFour(t, mode)
		request := SettleRequest{Group: a.group, Kind: domain.Live, Stopped: true, All: got.successes(0, 1)}
		wantResults(t, a, MethodSettle, request, settleResults{Rejected: []rejection{accepted, accepted}})
		request.Stopped = false
		wantResults(t, a, MethodSettle, retryOf(MethodSettle, request, 0), settleResults{Rejected: []rejection{deliveryEnded, deliveryEnded}})
	}
}

func TestRetryAfterFailoverRepeatsTheVisibilityChange(t *testing.T) {
	t.Parallel()
	ok := settleResults{Rejected: []rejection{accepted}}
	for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
		t.Run(fmt.Sprint(mode, " the old handle expires meanwhile"), func(t *testing.T) {
			t.Parallel()
			a, b, got := receiveFour(t, mode)
			request := ExtendRequest{Group: a.group, Kind: domain.Live, All: got.successes(0), Until: []int64{time.Now().Add(time.Hour).UnixMilli()}}
			wantResults(t, a, MethodExtend, request, ok)
			a.end()
			request.All[0].Until = time.Now().UnixMilli()
			wantResults(t, b, MethodExtend, request, settleResults{Rejected: []rejection{handleExpired}})
			wantResults(t, b, MethodExtend, retryOf(MethodExtend, request, time.Minute), ok)
		})
		t.Run(fmt.Sprint(mode, " the new timeout expires meanwhile"), func(t *testing.T) {
			t.Parallel()
			a, b, got := receiveFour(t, mode)
			a.settle(t, got, 0, 1, 2)
			request := ExtendRequest{Group: a.group, Kind: domain.Live, All: got.successes(3), Until: []int64{time.Now().UnixMilli()}}
			wantResults(t, a, MethodExtend, request, ok)
			a.end()
			next := b.consume(t, 1, 5*time.Second)
			wantResults(t, b, MethodExtend, request, settleResults{Rejected: []rejection{deliveryEnded}})
			wantResults(t, b, MethodExtend, retryOf(MethodExtend, request, 0), ok)
			b.settle(t, next, 0)
		})
		t.Run(fmt.Sprint(mode, " SQS timeout of zero"), func(t *testing.T) {
			t.Parallel()
			a, b, got := receiveFour(t, mode)
			a.settle(t, got, 0, 1, 2)
			request := UseRequest{Group: a.group, Kind: domain.Live, All: []Use{{Batch: got.batch, Seq: got.Messages[3].Seq, Gen: got.Gen}}}
			wantResults(t, a, MethodApplyHandles, request, ok)
			a.end()
			next := b.consume(t, 1, 5*time.Second)
			wantResults(t, b, MethodApplyHandles, retryOf(MethodApplyHandles, request, 0), ok)
			// The retry has left the next delivery in flight.
			wantResults(t, b, MethodSettle, SettleRequest{Group: a.group, Kind: domain.Live, All: next.successes(0)}, settleResults{Settled: 1, Rejected: ok.Rejected})
		})
	}
}
