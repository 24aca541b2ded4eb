package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"

	"github.com/nats-io/nats.go/jetstream"
)

// Cancelling one waiting send must not block the other sends of a combined batch.
func TestCancelledSendDoesNotBlockCombinedSends(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	message := func(body string) []*Outgoing {
		o := NewOutgoing(q, domain.Message{Payload: []byte(body)}, MessageID(q.Ref, "", 0))
		if o.Message.Header.Get(jetstream.MsgIDHeader) == "" {
			t.Fatal("a message has no id")
		}
		return []*Outgoing{o}
	}
	// Warm up the new stream: a single attempt succeeds only once all nodes know its leader.
	if _, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: message("first")}); err != nil {
		t.Fatal(err)
	}
	q.combiner.busy = true // simulate a batch in progress
	left, leave := context.WithCancel(t.Context())
	gone, stays := make(chan bool), make(chan bool)
	go func() { gone <- q.combiner.store(left, s.Publisher, newFlights(message("left"))) }()
	waiting := func(n int) func() string {
		return func() string {
			q.combiner.mu.Lock()
			defer q.combiner.mu.Unlock()
			if len(q.combiner.waiting) != n {
				return fmt.Sprint(len(q.combiner.waiting), " callers wait")
			}
			return ""
		}
	}
	enginetest.Wait(t, waiting(1))
	go func() { stays <- q.combiner.store(t.Context(), s.Publisher, newFlights(message("stays"))) }()
	enginetest.Wait(t, waiting(2))
	leave()
	if <-gone {
		t.Error("who left is told that its message is stored")
	}
	q.combiner.next()
	if !<-stays {
		t.Error("who stays is not served")
	}
	if got := bodies(t, s, q); !slices.Equal(got, []string{"first", "stays"}) {
		t.Errorf("stored are %v", got)
	}
}

// A lone send writes its own batch, and the combiner is idle once all sends have completed.
func TestCombinerIsIdleAfterAllSends(t *testing.T) {
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			one := NewOutgoing(q, domain.Message{Payload: fmt.Appendf(nil, "m%d", i)}, MessageID(q.Ref, "", 0))
			if results, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: []*Outgoing{one}}); err != nil || !results[0].Stored {
				t.Errorf("message %d: %v, %v", i, err, results[0].Err)
			}
		})
	}
	all.Wait()
	if q.combiner.busy || len(q.combiner.waiting) > 0 {
		t.Errorf("somebody still leads, and %d wait", len(q.combiner.waiting))
	}
	if got := bodies(t, s, q); len(got) != 20 {
		t.Errorf("stored are %v", got)
	}
}
