package mapping

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/google/go-cmp/cmp"
)

// A client repeats a request when the service is slow. Reading each stored message would make it slower still.
func TestARepeatedBulkSendReadsFewMessages(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]domain.Message{
		"a short delay": {Delay: time.Minute}, "a long delay": {Delay: time.Hour}, "a due time": {Delay: time.Hour, At: time.Now().Add(time.Hour)},
	} {
		f := newFixture(t, domain.NewQueue{})
		m.Payload = payload("x")
		req := domain.Send{Key: "key", Messages: slices.Repeat([]domain.Message{m}, 300)}
		first, err := f.b.Send(t.Context(), f.queue, req)
		if err != nil {
			t.Fatal(err)
		}
		s, _ := f.opened(t)
		before := s.store.Account.Conn.Stats().OutMsgs
		again, err := f.b.Send(t.Context(), f.queue, req)
		if err != nil || !cmp.Equal(first, again) {
			t.Errorf("%s: the repeat has other results: %v", name, err)
		}
		// Each message is published once, and a slow machine can repeat a few windows.
		if n := s.store.Account.Conn.Stats().OutMsgs - before; n > uint64(len(req.Messages))*7/4 {
			t.Errorf("%s: the repeat of %d messages made %d requests", name, len(req.Messages), n)
		}
	}
}

func TestAPartlyStoredOrderedSendIsCompletedInOrder(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO})
	var all []domain.Message
	for i := range 60 {
		all = append(all, domain.Message{Payload: payload(strconv.Itoa(i)), Once: strconv.Itoa(i)})
	}
	for _, n := range []int{25, 60, 60} {
		sent, err := f.b.Send(t.Context(), f.queue, domain.Send{InOrder: true, Messages: all[:n]})
		if err != nil {
			t.Fatal(err)
		}
		for i, m := range sent {
			if m.Err != nil || m.Sequence != uint64(i+1) {
				t.Fatalf("message %d of %d has the sequence %d: %v", i+1, n, m.Sequence, m.Err)
			}
		}
	}
}

// It is not parallel: all brokers of this package share the control account, so those of other tests would respond in place of its own.
func TestOneKeyThroughThreeNodesIsStoredOnceWhileTheDelayChanges(t *testing.T) {
	p := newProject(t)
	var nodes []*Broker
	for i := range 3 {
		nodes = append(nodes, newBroker(t, p, i, 3))
		nodeOf(nodes[i]).connectedPeers = 2
	}
	queue, _ := newQueue(t, nodes[0], p, domain.NewQueue{})
	const keys = 150
	for i := range keys {
		var requests sync.WaitGroup
		requests.Go(func() {
			err := nodes[i%3].ChangeSQS(t.Context(), queue, func(map[string]string) (domain.SQSChange, error) {
				return domain.SQSChange{Attributes: map[string]string{domain.SQSDelay: strconv.Itoa(900 * (i % 2))}}, nil
			})
			if err != nil {
				t.Error(err)
			}
		})
		for n, node := range nodes {
			requests.Go(func() {
				time.Sleep(time.Duration(n*(i%10)) * 100 * time.Microsecond) // spreads the sends over the change
				if _, err := node.Send(t.Context(), queue, domain.Send{Key: fmt.Sprint(i), Messages: messagesOf("m")}); err != nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
	}
	s, _ := (&fixture{b: nodes[0], p: p, queue: queue}).opened(t)
	stored := uint64(0)
	for _, stream := range []string{schema.DelayStream, schema.StreamName(queue.Queue)} {
		info, err := s.store.Account.Info(t.Context(), stream, nil)
		if err != nil {
			t.Fatal(err)
		}
		stored += info.State.Msgs
	}
	if stored != keys {
		t.Errorf("%d keys have stored %d messages", keys, stored)
	}
}
