package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
)

// dropNext returns a channel. Sending "request" or "response" to it drops the next such message of the node.
func dropNext(t *testing.T, a testNode) chan<- string {
	t.Helper()
	lose := make(chan string, 1)
	if err := a.node.requestSub.Unsubscribe(); err != nil {
		t.Fatal(err)
	}
	var err error
	a.node.requestSub, err = a.control.Subscribe(peer.Subject(a.node.Name()), func(m *nats.Msg) {
		which := ""
		if m.Header.Get("Topic") != "" {
			select {
			case which = <-lose:
			default:
			}
		}
		switch which {
		case "request":
			return
		case "response":
			m.Reply = "node.nobody"
		}
		a.node.server.Receive(m)
	})
	if err != nil {
		t.Fatal(err)
	}
	return lose
}

func TestLostRequestOrResponseIsRetried(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "1", "2", "3", "4", "5")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0) // a becomes the coordinator
	lose := dropNext(t, a)
	var got []string
	for _, which := range []string{"request", "response"} {
		lose <- which
		inFlight := b.consume(t, 1, 20*time.Second)
		got = append(got, inFlight.bodies()...)
		lose <- which
		b.settle(t, inFlight, 0)
	}
	if len(lose) > 0 {
		t.Error("nothing was lost")
	}
	if d := cmp.Diff([]string{"2", "3"}, got); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
	if a.CoordinatorOf(a.q.Ref.Queue) == nil {
		t.Error("the coordinator has changed")
	}
}

// A node that fails while it is probed does not respond. Only another probe gets "no responders".
func TestLostProbeIsRetried(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	const node = "drops-first-probe"
	conn, lost := a.control, false
	sub, err := conn.Subscribe(peer.Subject(node), func(m *nats.Msg) {
		if lost {
			_ = m.Respond(nil) // or the test fails
		}
		lost = true
	})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string { // until the subscription has reached the other NATS server
		if !b.node.peers.Coordinates(t.Context(), node, b.q.Ref) {
			if n, _ := sub.Delivered(); n == 0 {
				return "no responders"
			}
			t.Error("the probe was not retried")
		}
		return ""
	})
	if err := sub.Unsubscribe(); err != nil {
		t.Error(err)
	}
}

// The retry of a request whose response was late or lost gets the first response.
func TestRetriedRequestIsAppliedOnce(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.send(t, "1", "2")
	a.settle(t, a.consume(t, 2, 5*time.Second), 0, 1)
	lose := dropNext(t, a)
	lose <- "response"
	moved := make(chan error, 1)
	go func() {
		_, err := Call(t.Context(), b.Manager, b.q, MethodMove, MoveRequest{Group: b.group, Kind: domain.Live, Seq: 1})
		moved <- err
	}()
	c := a.CoordinatorOf(a.q.Ref.Queue)
	enginetest.Wait(t, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.group(a.group).buffer(domain.Live).Gen() == 0 {
			return "the group has not moved"
		}
		return ""
	})
	a.settle(t, a.consume(t, 1, 5*time.Second), 0)
	if err := <-moved; err != nil {
		t.Fatal(err)
	}
	got := a.consume(t, 1, 5*time.Second)
	if !slices.Equal(got.bodies(), []string{"2"}) {
		t.Errorf("after the seek and one acknowledgement, received %v", got.bodies())
	}
	lose <- "response"
	out, err := Call(t.Context(), b.Manager, b.q, MethodSettle, SettleRequest{Group: b.group, Kind: domain.Live, All: []Delivery{
		{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: time.Now().Add(time.Minute).UnixMilli(), Release: true},
	}})
	if err != nil || out.Settled != 0 || out.Rejected[0] != accepted {
		t.Errorf("a message that was released: %+v, %v", out, err)
	}
	if len(lose) > 0 {
		t.Error("nothing was lost")
	}
}

// A seek or a skip can hide from a coordinator that the first attempt was applied, so a retry's rejection must not be final.
func TestRejectionOfARetryIsNotFinal(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "1")
	got := a.consume(t, 1, 5*time.Second)
	if _, err := Call(t.Context(), a.Manager, a.q, MethodMove, MoveRequest{Group: a.group, Kind: domain.Live, Seq: 1}); err != nil {
		t.Fatal(err)
	}
	lose := dropNext(t, a)
	lose <- "request"
	for _, want := range []errcode.Code{errcode.Unavailable, errcode.HandleInvalid} {
		out, err := Call(t.Context(), b.Manager, b.q, MethodSettle, SettleRequest{Group: b.group, Kind: domain.Live, All: []Delivery{
			{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: time.Now().Add(time.Minute).UnixMilli(), Success: true},
		}})
		if err != nil || !store.Has(out.Err(0), want) {
			t.Fatalf("the result is %+v, %v; want the code %v", out, err, want)
		}
	}
}

// A retry counts from the time of the first attempt.
func TestRetryDoesNotReviveExpiredHandle(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "held")
	got := a.consume(t, 1, 5*time.Second)
	ended := time.Now().Add(-time.Second).UnixMilli()
	for ago, valid := range map[time.Duration]bool{0: false, 2 * time.Second: true} {
		out, err := Call(t.Context(), a.Manager, a.q, MethodSettle, SettleRequest{Group: a.group, Kind: domain.Live, Again: true, Ago: ago, All: []Delivery{
			{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: ended, Success: true},
		}})
		if err != nil || (out.Rejected[0].Error() == nil) != valid {
			t.Errorf("first attempt %v ago: %+v, %v", ago, out, err)
		}
	}
}

func TestRetryCannotFailSettledMessage(t *testing.T) {
	t.Parallel()
	for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
		a, _ := twoNodes(t, domain.NewQueue{Mode: mode})
		a.send(t, "settled")
		got := a.consume(t, 1, 5*time.Second)
		a.settle(t, got, 0)
		out, err := Call(t.Context(), a.Manager, a.q, MethodSettle, SettleRequest{Group: a.group, Kind: domain.Live, Again: true, All: []Delivery{
			{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: time.Now().Add(time.Minute).UnixMilli()},
		}})
		if err != nil || out.Rejected[0] != handleUsed {
			t.Errorf("%s: %+v, %v", mode, out, err)
		}
	}
}

// A retried failure is confirmed only if it was counted. A coordinator that was replaced before it journaled a delivery has
// not journaled its failure either.
func TestUnjournaledFailureIsNotConfirmed(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "fails")
	got := a.consume(t, 1, 5*time.Second)
	fail := func(batch BatchID, count uint32) rejection {
		out, err := Call(t.Context(), a.Manager, a.q, MethodSettle, SettleRequest{Group: a.group, Kind: domain.Live, Again: true, All: []Delivery{
			{Batch: batch, Seq: got.Messages[0].Seq, Count: count, Gen: got.Gen, Until: got.Deadline},
		}})
		if err != nil {
			t.Fatal(err)
		}
		return out.Rejected[0]
	}
	unjournaled := NewBatchID()
	if fail(unjournaled, 1) == accepted {
		t.Error("it is confirmed while another consumer has the message")
	}
	for range 2 {
		if cause := fail(got.batch, 1); cause != accepted {
			t.Errorf("the failure that counts is rejected: %v", cause.Error())
		}
	}
	if fail(unjournaled, 2) == accepted {
		t.Error("it is confirmed while the message waits")
	}
}

// A coordinator accepts the receipt handle of an unknown delivery, unless the message has failed since.
func TestUnknownHandleIsRejectedAfterFailure(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "fails")
	got := a.consume(t, 1, 5*time.Second)
	settle := func(d Delivery) rejection {
		d.Seq, d.Gen, d.Until = got.Messages[0].Seq, got.Gen, got.Deadline
		out, err := Call(t.Context(), a.Manager, a.q, MethodSettle, SettleRequest{Group: a.group, Kind: domain.Live, Each: true, All: []Delivery{d}})
		if err != nil {
			t.Fatal(err)
		}
		return out.Rejected[0]
	}
	if cause := settle(Delivery{Batch: got.batch, Count: 1}); cause != accepted {
		t.Fatalf("the failure is rejected: %v", cause.Error())
	}
	unknown := BatchIDOf([16]byte{7: 7})
	if settle(Delivery{Batch: unknown, Count: 1, Success: true}) == accepted {
		t.Error("the delivery that has failed is settled")
	}
	if cause := settle(Delivery{Batch: unknown, Count: 2, Success: true}); cause != accepted {
		t.Errorf("the one after it is rejected: %v", cause.Error())
	}
}

// A request that reached no coordinator must not be marked as a retry.
func TestUndeliveredRequestIsNotMarkedAsRetry(t *testing.T) {
	t.Parallel()
	for _, nodeStops := range []bool{false, true} {
		a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
		a.send(t, "released")
		first := a.consume(t, 1, 5*time.Second)
		settle := func(got ...receivedBatch) (settleResults, error) {
			request := SettleRequest{Group: b.group, Kind: domain.Live}
			for i, g := range got {
				request.All = append(request.All, Delivery{Batch: g.batch, Seq: g.Messages[0].Seq, Gen: g.Gen, Until: g.Deadline, Success: i > 0, Release: i == 0})
			}
			return Call(t.Context(), b.Manager, b.q, MethodSettle, request)
		}
		if out, err := settle(first); err != nil || out.Rejected[0] != accepted {
			t.Fatalf("the message is not requeued: %+v, %v", out, err)
		}
		second := a.consume(t, 1, 5*time.Second)
		a.end()
		if nodeStops {
			a.node.Disconnect()
			enginetest.Wait(t, func() string {
				if _, err := b.control.Request(peer.Subject(a.node.Name()), nil, time.Second); !errors.Is(err, nats.ErrNoResponders) {
					return fmt.Sprintf("the node seems to be there: %v", err)
				}
				return ""
			})
		}
		if out, err := settle(first, second); err != nil || out.Rejected[0] == accepted {
			t.Errorf("the handle that was used is accepted again: %+v, %v", out, err)
		}
	}
}
