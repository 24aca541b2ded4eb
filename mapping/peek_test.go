package mapping

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

func peekedBodies(ms []domain.Peeked) []string {
	var got []string
	for _, m := range ms {
		s := string(m.Payload)
		got = append(got, s[len(`{"body":"`):len(s)-2])
	}
	return got
}

// peekAll returns the messages of all pages of a peek.
func peekAll(t testing.TB, b *Broker, ref domain.QueueRef, p domain.Peek) (all []domain.Peeked) {
	t.Helper()
	for range 10_000 {
		page, err := b.Peek(t.Context(), ref, p)
		if err != nil {
			t.Fatalf("peek: %v", err)
		}
		all = append(all, page.Messages...)
		if page.Next == "" {
			return all
		}
		p.Cursor = page.Next
	}
	t.Fatal("the pages do not end")
	return nil
}

func TestAPeekShowsMessagesInPages(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		var want []string
		for i := range 25 {
			want = append(want, fmt.Sprintf("m%02d", i))
		}
		send(t, f.b, f.queue, want...)
		oldest := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 10})
		if d := cmp.Diff(want, peekedBodies(oldest)); d != "" {
			t.Errorf("oldest first (-want +got):\n%s", d)
		}
		newest := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 7, Newest: true})
		reversed := slices.Clone(want)
		slices.Reverse(reversed)
		if d := cmp.Diff(reversed, peekedBodies(newest)); d != "" {
			t.Errorf("newest first (-want +got):\n%s", d)
		}
		for i, m := range oldest {
			if m.Sequence != uint64(i+1) || m.ID == "" || time.Since(m.Sent) > time.Hour {
				t.Errorf("message %d is %+v", i, m)
			}
		}
		from := oldest[20]
		for _, p := range []domain.Peek{{FromSequence: from.Sequence}, {FromTime: from.Sent}} {
			p.Source, p.Limit = domain.InQueue, 100
			if d := cmp.Diff(want[20:], peekedBodies(peekAll(t, f.b, f.queue, p))); d != "" {
				t.Errorf("from %+v (-want +got):\n%s", p, d)
			}
			p.Newest = true
			back := reversed[4:]
			for i, m := range oldest { // messages of one request may have the same timestamp
				if p.FromSequence == 0 && i > 20 && m.Sent.Equal(from.Sent) {
					back = reversed[24-i:]
				}
			}
			if d := cmp.Diff(back, peekedBodies(peekAll(t, f.b, f.queue, p))); d != "" {
				t.Errorf("back from %+v (-want +got):\n%s", p, d)
			}
		}
		found := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 1, Search: domain.Search{Filter: `body.endsWith("3")`}})
		if d := cmp.Diff([]string{"m03", "m13", "m23"}, peekedBodies(found)); d != "" {
			t.Errorf("search (-want +got):\n%s", d)
		}
		if c := counters(t, f.b, f.group); c.Available != 25 || c.Consumed != 0 {
			t.Errorf("looking changed the counters: %+v", c)
		}
	})
}

func TestPeekShowsMessageStates(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "acked", "dead", "held")
		ds := receiveExactly(t, f.b, f.group, 2)
		as := acks(ds, true, false)
		as[1].Reason = "no such customer"
		acknowledge(t, f.b, f.group, domain.Live, as, 1)
		receiveExactly(t, f.b, f.group, 1)
		send(t, f.b, f.queue, "waiting")
		// A message counts as in flight while it is being requeued after a check for dead letters.
		last := domain.Waiting
		var states []domain.State
		for seq := range uint64(4) {
			h, err := f.b.Message(t.Context(), f.queue, seq+1)
			if err != nil {
				t.Fatal(err)
			}
			if states = append(states, h.Groups[0].State); seq == 3 && mode == domain.Normal && h.Groups[0].State == domain.Leased {
				last = domain.Leased
			}
			if d := h.Groups[0].Dead; d != nil && (d.Reason != "no such customer" || d.Deliveries != 1 || d.Sequence != 2) {
				t.Errorf("the dead letter is %+v", d)
			}
		}
		if d := cmp.Diff([]domain.State{domain.Settled, domain.DeadLettered, domain.Leased, last}, states); d != "" {
			t.Errorf("states (-want +got):\n%s", d)
		}
		for source, want := range map[domain.Source][]string{domain.InBacklog: {"held", "waiting"}, domain.InDead: {"dead"}} {
			got := peekAll(t, f.b, f.queue, domain.Peek{Source: source, Group: f.group.Group, Limit: 5})
			if d := cmp.Diff(want, peekedBodies(got)); d != "" {
				t.Errorf("%s (-want +got):\n%s", source, d)
			}
		}
		if _, err := f.b.Message(t.Context(), f.queue, 5); !store.Has(err, errcode.MessageNotFound) {
			t.Errorf("a message that was never sent: %v", err)
		}
	})
}

func TestAPeekShowsDelayedMessages(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	look := domain.Peek{Source: domain.InDelay, Limit: 5}
	if got := peekAll(t, f.b, f.queue, look); len(got) != 0 {
		t.Errorf("without any: %v", got)
	}
	due := time.Now().Add(time.Hour)
	_, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{{Payload: payload("later"), Delay: time.Hour, MessageTags: []string{"x"}}}})
	if err != nil {
		t.Fatal(err)
	}
	got := peekAll(t, f.b, f.queue, look)
	if len(got) != 1 || got[0].Due.Sub(due).Abs() > time.Minute || !slices.Equal(got[0].MessageTags, []string{"x"}) {
		t.Errorf("got %+v", got)
	}
	if n, err := f.b.Purge(t.Context(), f.queue, domain.Purge{Source: domain.InDelay}); err != nil || n != 1 {
		t.Errorf("purge: %d, %v", n, err)
	}
	if got := peekAll(t, f.b, f.queue, look); len(got) != 0 {
		t.Errorf("after the purge: %v", got)
	}
}

func TestPeekReturnsLargeMessagesNewestFirst(t *testing.T) {
	t.Parallel()
	const messages = 20
	f := newFixture(t, domain.NewQueue{})
	for range messages {
		send(t, f.b, f.queue, strings.Repeat("x", 400<<10))
	}
	got := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: messages, Newest: true})
	if len(got) != messages {
		t.Fatalf("got %d messages, want %d", len(got), messages)
	}
	for i, m := range got {
		if m.Sequence != uint64(messages-i) {
			t.Fatalf("got message %d, want %d", m.Sequence, messages-i)
		}
	}
}
