package mapping

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
)

func TestAnEmptyQueueIsDeletedRightAfterItsLastMessage(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: "orders", Keep: domain.KeepUnread})
	send(t, nodes[1], queue, "last")
	batch, err := nodes[2].Receive(t.Context(), group, live(1, idleWait))
	if err != nil {
		t.Fatal(err)
	}
	wantCode(t, nodes[0].DeleteEmptyQueue(t.Context(), queue), errcode.BadParameters)
	acknowledge(t, nodes[2], group, domain.Live, acks(batch.Deliveries), 1)
	if err := nodes[0].DeleteEmptyQueue(t.Context(), queue); err != nil {
		t.Fatal(err)
	}
	for _, b := range nodes {
		_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("late")}}})
		wantCode(t, err, errcode.QueueNotFound)
	}
	if streams := streamsOf(t, nodes[0], queue); len(streams) > 0 {
		t.Errorf("streams remain: %v", streams)
	}
	newQueue(t, nodes[1], p, domain.NewQueue{Name: "orders"})
}

// Either the send or the deletion fails. The test shifts their timing until each has won, for a new queue and for a used one.
func TestASendAndTheDeletionOfAnEmptyQueueNeverBothSucceed(t *testing.T) {
	t.Parallel()
	for _, used := range []bool{false, true} {
		t.Run(fmt.Sprint("used: ", used), func(t *testing.T) {
			t.Parallel()
			p := newProject(t)
			nodes, random := threeNodes(t, p), rand.New(rand.NewPCG(1, 2))
			wins, lead := map[bool]int{}, 10*time.Millisecond // of the deletion
			for round := 0; wins[true] < 2 || wins[false] < 2; round++ {
				if round == 60 {
					t.Fatalf("the send has won %d times, and the deletion %d times", wins[true], wins[false])
				}
				queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: fmt.Sprint("q", round)})
				if used {
					send(t, nodes[1], queue, "old")
					if _, err := nodes[1].Purge(t.Context(), queue, domain.Purge{Source: domain.InQueue}); err != nil {
						t.Fatal(err)
					}
				}
				deletion := make(chan error, 1)
				go func(wait time.Duration) {
					tick.Sleep(t.Context(), wait)
					deletion <- nodes[0].DeleteEmptyQueue(t.Context(), queue)
				}(-lead)
				tick.Sleep(t.Context(), lead)
				sent, err := nodes[1].Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("new")}}})
				if err == nil {
					err = sent[0].Err
				}
				refusal, step := <-deletion, time.Duration(random.Int64N(int64(20*time.Millisecond+lead.Abs())))
				if wins[err == nil]++; err != nil {
					if lead -= step; !store.Has(err, errcode.QueueNotFound) || refusal != nil {
						t.Fatalf("send: %v; deletion: %v", err, refusal)
					}
					continue
				}
				lead += step
				wantCode(t, refusal, errcode.BadParameters)
				if batch, err := nodes[2].Receive(t.Context(), group, live(1, idleWait)); !slices.Equal(bodies(batch.Deliveries), []string{"new"}) {
					t.Fatalf("received %v, error %v; want the confirmed message", bodies(batch.Deliveries), err)
				}
				if err := nodes[0].DeleteQueue(t.Context(), queue); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestCountLossOfAHibernatedQueueNeedsFewRequests(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	b := threeNodes(t, p)[0]
	queue, group := newQueue(t, b, p, domain.NewQueue{Name: "orders"})
	wantLoss := func(want int64) {
		t.Helper()
		if n, err := b.CountLoss(t.Context(), group, p.ID); n != want || err != nil {
			t.Fatalf("counted %d, %v; want %d", n, err, want)
		}
	}
	wantLoss(0)
	const calls = 20
	conn := b.existingSession(p.ID).store.Account.Conn
	before := conn.Stats().OutMsgs
	for range calls {
		wantLoss(0)
	}
	if n := conn.Stats().OutMsgs - before; n >= 4*calls { // two each, and room for the retries of slow requests
		t.Errorf("%d counts made %d requests", calls, n)
	}
	sendOne(t, b, queue, "", domain.Message{Payload: payload("now")})
	sendOne(t, b, queue, "", domain.Message{Payload: payload("later"), Delay: month})
	wantLoss(2)
	if err := b.DeleteQueue(t.Context(), queue); err != nil {
		t.Fatal(err)
	}
	_, err := b.CountLoss(t.Context(), group, p.ID)
	wantCode(t, err, errcode.QueueNotFound)
}
