package store

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
)

// A duplicate batch is confirmed message by message. If only some confirmations arrive in time, the remaining messages
// are retried.
func TestUnconfirmedMessagesOfABatchAreRetried(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.FIFO})
	batch := func() *atomicBatch {
		b := &atomicBatch{publisher: s.Publisher}
		for i := range 4 {
			id := MessageID(q.Ref, "key", i)
			b.out = append(b.out, &flight{Outgoing: NewOutgoing(q, domain.Message{Payload: fmt.Appendf(nil, "m%d", i)}, id)})
		}
		t.Cleanup(func() { b.release(); stopListening(b.out) })
		return b
	}
	unanswered := func(b *atomicBatch) (n int) {
		for _, o := range b.out {
			if o.result.Err != nil {
				t.Fatalf("refused: %v", o.result.Err)
			}
			if !o.result.Stored {
				n++
			}
		}
		return n
	}
	store := func(b *atomicBatch) { // retries, because a new stream's leader may not be known to all nodes yet
		enginetest.Wait(t, func() string {
			if b.store(t.Context()); unanswered(b) != 0 {
				return fmt.Sprintf("%d messages are not stored: %v", unanswered(b), b.out[len(b.out)-1].last)
			}
			return ""
		})
	}
	first, again := batch(), batch()
	store(first)
	if store(again); !again.oneByOne {
		t.Fatal("a repeated batch is not found")
	}
	stopListening(again.out)
	for _, o := range again.out[1:] {
		o.result.Stored = false // simulate acknowledgements that timed out
	}
	store(again)
	want := []string{"m0", "m1", "m2", "m3"}
	if got := bodies(t, s, q); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("stored are %v, want %v", got, want)
	}
}
