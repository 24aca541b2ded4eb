package backup_test

import (
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/tick"
)

// A restore moves the times of messages forward, but their deduplication windows end when they would have.
func TestARestoreKeepsTheDeduplicationWindow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, enginetest.Start(t))
	const short = 8 * time.Second // a queue's retention limits its window
	create := func(name string, retention time.Duration) domain.QueueRef {
		q, err := w.broker.CreateQueue(t.Context(), w.project.ID, domain.NewQueue{Name: name, Mode: domain.FIFO, KeepFor: retention, SQS: map[string]string{}})
		must(t, err)
		_, err = w.broker.CreateSQSGroup(t.Context(), q.Ref)
		must(t, err)
		return q.Ref
	}
	message := domain.Message{Payload: []byte(`{"body":1}`), GroupKey: "k"}
	once := message
	once.Once = "id"
	requests := []domain.Send{
		{Messages: []domain.Message{once}, InOrder: true},
		{Messages: []domain.Message{message}, Key: "one"},
		{Messages: []domain.Message{message, message}, Key: "two"},
		{Messages: []domain.Message{11: {}}, Key: "bulk"},
	}
	for i := range requests[3].Messages {
		requests[3].Messages[i] = message
	}
	const stored = 16
	sendAll := func(q domain.QueueRef) (last uint64) {
		for _, req := range requests {
			sent, err := w.broker.Send(t.Context(), q, req)
			must(t, err)
			must(t, sent[0].Err)
		}
		info, err := w.account.Info(t.Context(), w.streamOf(domain.GroupRef{QueueRef: q}), nil)
		must(t, err)
		return info.State.LastSeq
	}
	long, brief := create("long.fifo", time.Hour), create("brief.fifo", short)
	sendAll(long)
	sendAll(brief)
	sent := time.Now()
	w.backUpAndRestore(func(string) {}, func() { tick.Sleep(t.Context(), time.Until(sent.Add(short/2))) })

	if last := sendAll(long); last != stored {
		t.Errorf("after retries within the window, the last sequence is %d, want %d", last, stored)
	}
	tick.Sleep(t.Context(), time.Until(sent.Add(short)))
	if last := sendAll(brief); last != 2*stored {
		t.Errorf("after sends beyond the window, the last sequence is %d, want %d", last, 2*stored)
	}
}

// A restored queue reuses the sequences of the messages that its backup lacks. A consumer must not take a new message for one of them.
func TestARestoredFIFOQueueReusesNoMessageID(t *testing.T) {
	t.Parallel()
	w := newWorld(t, enginetest.Start(t))
	q, err := w.broker.CreateQueue(t.Context(), w.project.ID, domain.NewQueue{Name: "orders.fifo", Mode: domain.FIFO, SQS: map[string]string{}})
	must(t, err)
	_, err = w.broker.CreateSQSGroup(t.Context(), q.Ref)
	must(t, err)
	send := func(once string) domain.Sent {
		sent, err := w.broker.Send(t.Context(), q.Ref, domain.Send{InOrder: true, Messages: []domain.Message{{Payload: []byte(`{"body":1}`), GroupKey: "k", Once: once}}})
		must(t, err)
		must(t, sent[0].Err)
		return sent[0]
	}
	saved := send("saved")
	var lost domain.Sent
	w.backUpAndRestore(func(string) {}, func() { lost = send("lost") })

	fresh := send("fresh")
	if fresh.Sequence != lost.Sequence || fresh.ID == lost.ID {
		t.Errorf("the new message is %+v, want the sequence of %+v with another ID", fresh, lost)
	}
	stored, err := w.account.Get(t.Context(), w.streamOf(domain.GroupRef{QueueRef: q.Ref}), fresh.Sequence)
	if err != nil || schema.IDOf(stored) != fresh.ID {
		t.Errorf("the stored message has the ID %s, want %s: %v", schema.IDOf(stored), fresh.ID, err)
	}
	for once, want := range map[string]domain.MessageID{"saved": saved.ID, "fresh": fresh.ID} {
		if got := send(once).ID; got != want {
			t.Errorf("the duplicate of %q has the ID %s, want %s", once, got, want)
		}
	}
}
