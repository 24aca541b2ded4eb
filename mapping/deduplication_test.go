package mapping

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

func setRetention(t testing.TB, b *Broker, queue domain.QueueRef, retention time.Duration) {
	t.Helper()
	err := b.ChangeSQS(t.Context(), queue, func(have map[string]string) (domain.SQSChange, error) {
		return domain.SQSChange{Attributes: have, Retention: &retention}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheDeduplicationWindowFollowsTheRetentionBothWays(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := fixture{p: newProject(t)}
		f.b = newBroker(t, f.p, 0, 1)
		nodeOf(f.b).hibernates = true // so the first change is applied when the queue resumes
		name := map[domain.Mode]string{domain.FIFO: "orders.fifo"}[mode]
		f.queue, _ = newQueue(t, f.b, f.p, domain.NewQueue{Name: name, Mode: mode, KeepFor: time.Minute, SQS: map[string]string{}})
		s, _ := f.opened(t)
		full := map[domain.Mode]time.Duration{domain.Normal: 2 * time.Minute, domain.FIFO: 5 * time.Minute}[mode]
		for _, retention := range []time.Duration{time.Hour, time.Minute, time.Hour} {
			setRetention(t, f.b, f.queue, retention)
			info, err := s.store.Streams.StreamInfo(t.Context(), f.queue.Queue, nil)
			if want := min(full, retention); err != nil || info.Config.Duplicates != want {
				t.Errorf("retention %v: the window is %v, want %v: %v", retention, info.Config.Duplicates, want, err)
			}
		}
	})
}

func awaitMessages(t testing.TB, b *Broker, queue domain.QueueRef, want int64) {
	t.Helper()
	enginetest.Wait(t, func() string {
		if q, err := b.Queue(t.Context(), queue); err != nil || q.Messages != want {
			return fmt.Sprintf("the queue has %d messages, want %d: %v", q.Messages, want, err)
		}
		return ""
	})
}

func setDeduplicationWindow(t testing.TB, f fixture, window time.Duration) {
	t.Helper()
	s, _ := f.opened(t)
	info, err := s.store.Streams.StreamInfo(t.Context(), f.queue.Queue, nil)
	if err == nil {
		info.Config.Duplicates = window
		_, err = s.store.JS.UpdateStream(testkit.Context(t), info.Config)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestConsumedMessagesAreDeduplicatedAcrossRestarts(t *testing.T) {
	t.Parallel()
	own := enginetest.Start(t)
	f := fixture{p: enginetest.NewProject()}
	own.Provision(t, f.p)
	f.b = newBrokerOf(t, own, f.p, 0, 1)
	f.queue, f.group = newQueue(t, f.b, f.p, domain.NewQueue{Name: "orders.fifo", Mode: domain.FIFO, Keep: domain.KeepUnread, SQS: map[string]string{}})
	sendBoth := func() (ids []domain.MessageID) {
		t.Helper()
		for _, req := range []domain.Send{
			{Key: "key", Messages: []domain.Message{{Payload: payload("rest")}}},
			{InOrder: true, Messages: []domain.Message{{Payload: payload("sqs"), Once: "id"}}},
		} {
			sent, err := f.b.Send(t.Context(), f.queue, req)
			if err != nil || sent[0].Err != nil {
				t.Fatalf("send: %v, %v", sent, err)
			}
			ids = append(ids, sent[0].ID)
		}
		return ids
	}
	first := sendBoth()
	for range first {
		acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1)), 1)
	}
	awaitMessages(t, f.b, f.queue, 0)
	sendBoth()
	for i := range 3 {
		own.Kill(i)
		own.Restart(t, i)
	}
	if again := sendBoth(); !slices.Equal(again, first) {
		t.Errorf("the retries return the ids %v, want %v", again, first)
	}
	_, err := f.b.Send(t.Context(), f.queue, domain.Send{Key: "key", Messages: []domain.Message{{Payload: payload("other")}}})
	wantCode(t, err, errcode.KeyReused)
	send(t, f.b, f.queue, "new")
	for _, group := range []domain.GroupRef{f.group, addGroup(t, f.b, f.queue, "late")} {
		if got := bodies(receiveExactly(t, f.b, group, 1)); got[0] != "new" {
			t.Errorf("received %v, want only the new message", got)
		}
	}
	if got := peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 10})); len(got) != 1 {
		t.Errorf("peek returns %v, want only the new message", got)
	}
}

func TestConsumedMessagesArePurgedAfterTheWindowWithoutRequests(t *testing.T) {
	t.Parallel()
	const window = 3 * time.Second
	f := newFixture(t, domain.NewQueue{Keep: domain.KeepUnread})
	setDeduplicationWindow(t, f, window)
	began := time.Now()
	send(t, f.b, f.queue, "consumed", "waiting")
	acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1)), 1)
	awaitMessages(t, f.b, f.queue, 1)
	if err := f.b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.b = newBroker(t, f.p, 1, 1)
	s, _ := f.opened(t)
	enginetest.Wait(t, func() string {
		if info, err := s.store.Streams.StreamInfo(t.Context(), f.queue.Queue, nil); err != nil || info.State.Msgs != 1 {
			return fmt.Sprintf("the stream has %d messages: %v", info.State.Msgs, err)
		}
		return ""
	})
	if took := time.Since(began); took < window || f.b.Host.PurgedEarly() > 0 {
		t.Errorf("purged within the window, after %v", took)
	}
}
