package mapping

import (
	"strings"
	"testing"

	"dms/mapping/dms"
)

func TestALookBackwardsHoldsFewLargeMessagesAtATime(t *testing.T) {
	const messages, size = 20, 400 << 10
	f := newFixture(t, dms.NewQueue{})
	for range messages {
		send(t, f.b, f.queue, strings.Repeat("x", size))
	}
	s, q := f.opened(t)
	v, err := s.view(t.Context(), q, dms.InQueue, "")
	if err != nil {
		t.Fatal(err)
	}
	for w, next := (&walk{view: v}), uint64(messages); next > 0; {
		batch, err := w.back(t.Context(), peekBatch)
		if err != nil || len(batch) == 0 || len(batch)*size > 2*peekRead+size {
			t.Fatalf("%d messages are held: %v", len(batch), err)
		}
		for _, m := range batch {
			if m.Seq != next {
				t.Fatalf("message %d comes, want %d", m.Seq, next)
			}
			w.looked(m, true)
			next--
		}
	}
}
