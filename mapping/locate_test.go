package mapping

import (
	"slices"
	"testing"
	"time"

	"dms/mapping/browse"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
)

func locate(t *testing.T, b *Broker, queue domain.QueueRef, id domain.MessageID, cursor string) domain.Location {
	t.Helper()
	found, err := b.Locate(t.Context(), queue, domain.Locate{ID: id, Cursor: cursor})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestCopiedMessagesAreFoundByID(t *testing.T) {
	t.Parallel()
	f := newPinnedQueue(t, domain.NewQueue{})
	for _, m := range f.sent {
		got := locate(t, f.other, f.queue, m.ID, "")
		if got.Presence != domain.PresenceStored || got.Sequence != m.Sequence || got.Groups[0].Outcome != domain.OutcomePending {
			t.Errorf("message %d: got %+v", m.Sequence, got)
		}
	}
}

func TestOutcomesSurviveARestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, f.b, f.queue, "acknowledged", "dead")
	acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1)), 1)
	if err := f.b.DeadLetterMessage(t.Context(), f.group, 2, ""); err != nil {
		t.Fatal(err)
	}
	want := func(outcomes ...domain.Outcome) {
		t.Helper()
		for i, m := range peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 10}) {
			if got := locate(t, f.b, f.queue, m.ID, "").Groups[0].Outcome; got != outcomes[i] {
				t.Errorf("message %d is %s, want %s", m.Sequence, got, outcomes[i])
			}
		}
	}
	want(domain.OutcomeAcknowledged, domain.OutcomeDeadLettered)
	if err := f.b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.b = newBroker(t, f.p, 1, 1)
	want(domain.OutcomeAcknowledged, domain.OutcomeDeadLettered)
	for _, seek := range []struct {
		to   domain.Position
		want domain.Outcome
	}{{domain.Position{To: domain.AtBegin}, domain.OutcomePending}, {domain.Position{To: domain.AtEnd}, domain.OutcomeSkipped}} {
		if _, err := f.b.MoveGroup(t.Context(), f.group, seek.to, false); err != nil {
			t.Fatal(err)
		}
		want(seek.want, seek.want)
	}
}

func TestSearchingALongQueueByID(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	store := func(req domain.Send) domain.MessageID {
		sent, err := f.b.Send(t.Context(), f.queue, req)
		if err != nil || sent[0].Err != nil {
			t.Fatalf("send: %v, %v", err, sent)
		}
		return sent[0].ID
	}
	one := []domain.Message{{Payload: payload("x")}}
	keyed, random := store(domain.Send{Messages: one, Key: "k"}), store(domain.Send{Messages: one})
	fifo := store(domain.Send{Messages: []domain.Message{{Payload: payload("x"), Once: "id"}}, InOrder: true})
	delayed := store(domain.Send{Messages: []domain.Message{{Payload: payload("x"), Delay: time.Hour}}})
	for range browse.MaxScanned/domain.MaxBulkSend + 1 {
		store(domain.Send{Messages: slices.Repeat(one, domain.MaxBulkSend)})
	}
	for id, want := range map[domain.MessageID]uint64{random: 2, fifo: 3, delayed: 0} {
		if got := locate(t, f.b, f.queue, id, ""); got.Message == nil || got.Message.ID != id || got.Sequence != want || got.Next != "" {
			t.Errorf("one call for message %d: got %+v", want, got)
		}
	}
	for id, want := range map[domain.MessageID]uint64{keyed: 1, schema.SequenceID(f.queue.Queue, 1<<40): 0} {
		got := locate(t, f.b, f.queue, id, "")
		if got.Presence != domain.PresenceUnknown || got.Next == "" || got.Scanned > browse.MaxScanned+8*browse.BatchMessages {
			t.Fatalf("first call: got %+v", got)
		}
		_, err := f.b.Locate(t.Context(), f.queue, domain.Locate{ID: random, Cursor: got.Next})
		wantCode(t, err, errcode.BadParameters)
		for got.Next != "" {
			got = locate(t, f.b, f.queue, id, got.Next)
		}
		if got.Sequence != want {
			t.Errorf("got sequence %d, want %d", got.Sequence, want)
		}
	}
}
