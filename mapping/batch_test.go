package mapping

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
)

// Polling a backlog returns the requested number of messages, or as many large ones as fit. On a busy machine a few
// polls may return early with a partial batch.
func TestABacklogFillsEveryBatch(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 200<<10)
	for name, c := range map[string]struct {
		text     string
		messages int
		batch    int
		ackWait  time.Duration
	}{
		"small":                     {"", 300, 10, domain.DefaultAckWait},
		"small, an ack_wait of own": {"", 300, 10, 15 * time.Second},
		"large":                     {large, 20, 2, domain.DefaultAckWait},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, domain.NewQueue{})
			for i := 0; i < c.messages; i += c.batch {
				var bodies []string
				for j := range c.batch {
					bodies = append(bodies, fmt.Sprint(i+j, c.text))
				}
				send(t, f.b, f.queue, bodies...)
			}
			full, polls := 0, 0
			for got := 0; got < c.messages; polls++ {
				req := live(10, 20*time.Second)
				req.AckWait = c.ackWait
				ds := receive(t, f.b, f.group, req)
				if got += len(ds); len(ds) == c.batch {
					full++
				}
				acknowledge(t, f.b, f.group, domain.Live, acks(ds), len(ds))
			}
			if 2*full < polls {
				t.Errorf("%d of %d polls got %d messages", full, polls, c.batch)
			}
		})
	}
}

// With slow storage, the visibility timeout can expire before the poll's response is ready.
func TestExpiredBatchIsNotDelivered(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a")
	req := live(1, 300*time.Millisecond)
	req.AckWait = time.Microsecond // shorter than a journal write
	if got := receive(t, f.b, f.group, req); len(got) > 0 {
		t.Errorf("got %v, whose handles have expired", bodies(got))
	}
	req = live(1, 20*time.Second)
	req.Meta = true
	if got := receive(t, f.b, f.group, req); len(got) != 1 || got[0].Meta.Deliveries != 1 {
		t.Errorf("the message that reached nobody came as %+v", got)
	}
}

func TestAShortPollGetsLargeMessages(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		const messages = 5 // the coordinator reads only a few large messages at a time
		for range messages {
			send(t, f.b, f.queue, strings.Repeat("x", domain.MaxMessageSize/2))
		}
		for left := messages; left > 0; {
			ds := receive(t, f.b, f.group, domain.Receive{Kind: domain.Live, Max: domain.MaxBatch, AckWait: time.Minute})
			if len(ds) == 0 {
				t.Fatalf("a poll gets nothing while there are %d messages", left)
			}
			acknowledge(t, f.b, f.group, domain.Live, acks(ds), len(ds))
			left -= len(ds)
		}
	})
}
