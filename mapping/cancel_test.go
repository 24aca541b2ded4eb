package mapping

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

const month = 30 * 24 * time.Hour

func sendOne(t testing.TB, b *Broker, queue domain.QueueRef, key string, m domain.Message) domain.MessageID {
	t.Helper()
	sent, err := b.Send(t.Context(), queue, domain.Send{Key: key, Messages: []domain.Message{m}})
	if err != nil || sent[0].Err != nil {
		t.Fatalf("send: %v, %v", sent, err)
	}
	return sent[0].ID
}

func wantPresence(t *testing.T, f fixture, id domain.MessageID, presence domain.Presence, outcome domain.Outcome) {
	t.Helper()
	found, err := f.b.Locate(t.Context(), f.queue, domain.Locate{ID: id})
	if err != nil || found.Presence != presence || found.Groups[0].Outcome != outcome {
		t.Errorf("found %+v, %v; want %s, %s", found, err, presence, outcome)
	}
}

// cancelBeforeDue sends and cancels messages with a long and a short delay in a new queue. It gives up if one falls due first.
func cancelBeforeDue(t *testing.T, short time.Duration) (f fixture, inTime bool) {
	f = newFixture(t, domain.NewQueue{})
	other, _ := newQueue(t, f.b, f.p, domain.NewQueue{Name: "other"})
	wantCode(t, f.b.CancelMessage(t.Context(), f.queue, store.MessageID(f.queue, "", 0)), errcode.TooLate) // no delay stream yet
	for _, delay := range []time.Duration{month, short} {
		for _, key := range []string{"", fmt.Sprint("key", delay)} {
			m, sent := domain.Message{Payload: payload("cancelled"), Delay: delay}, time.Now()
			id := sendOne(t, f.b, f.queue, key, m)
			if err := f.b.CancelMessage(t.Context(), other, id); !store.Has(err, errcode.MessageNotFound) && !store.Has(err, errcode.TooLate) {
				t.Errorf("cancel in another queue: %v", err)
			}
			found, notFound := f.b.Locate(t.Context(), f.queue, domain.Locate{ID: id})
			err := f.b.CancelMessage(t.Context(), f.queue, id)
			if store.Has(err, errcode.TooLate) && time.Since(sent) >= delay {
				return f, false
			}
			if err := errors.Join(notFound, err, f.b.CancelMessage(t.Context(), f.queue, id)); err != nil {
				t.Fatal(err)
			}
			if found.Presence != domain.PresenceDelayed || found.Groups[0].Outcome != domain.OutcomePending {
				t.Errorf("found %+v before the cancellation, want a pending delayed message", found)
			}
			wantPresence(t, f, id, domain.PresenceCancelled, domain.OutcomeCancelled)
			if key != "" {
				_, err := f.b.Send(t.Context(), f.queue, domain.Send{Key: key, Messages: []domain.Message{m}})
				wantCode(t, err, errcode.KeyReused)
			}
		}
	}
	return f, true
}

func TestACancelledMessageIsNeverDelivered(t *testing.T) {
	t.Parallel()
	short := 3 * time.Second
	f, inTime := cancelBeforeDue(t, short)
	for !inTime { // on a busy machine, a message can fall due before its cancellation
		short *= 2
		f, inTime = cancelBeforeDue(t, short)
	}
	kept := sendOne(t, f.b, f.queue, "", domain.Message{Payload: payload("kept"), Delay: short})
	if got := bodies(receive(t, f.b, f.group, live(10, short+20*time.Second))); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("received %q", got)
	}
	wantCode(t, f.b.CancelMessage(t.Context(), f.queue, kept), errcode.TooLate)
	s, _ := f.opened(t)
	awaitDelayedCount(t, s, 0)
}

// A mover whose clock is ahead has sealed the second, and may have published the message before it crashed.
func TestASealedMessageCannotBeCancelled(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	m := domain.Message{Payload: payload("a")}
	m.Schedule(time.Now().Add(time.Minute).Format(time.RFC3339))
	sealed, earlier := sendOne(t, f.b, f.queue, "", m), sendOne(t, f.b, f.queue, "", m)
	s, _ := f.opened(t)
	stored, err := s.store.Account.Next(t.Context(), schema.DelayStream, schema.DelayedWithID(f.queue.Queue, earlier)[0], 1)
	if err != nil {
		t.Fatal(err)
	}
	d, _ := schema.NewDueMessage(*stored)
	if _, err := s.store.Account.Publish(t.Context(), d.Tombstone(), "a cancellation that crashed before its deletion"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.store.Account.Publish(t.Context(), schema.Seal(f.queue.Queue, m.At), "seal"); err != nil {
		t.Fatal(err)
	}
	wantCode(t, f.b.CancelMessage(t.Context(), f.queue, sealed), errcode.TooLate)
	if err := f.b.CancelMessage(t.Context(), f.queue, earlier); err != nil {
		t.Errorf("the retry of a cancellation that has a tombstone: %v", err)
	}
	awaitDelayedCount(t, s, 1)
}

func TestARetryOfAScheduledSendGetsTheSameID(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	for _, ahead := range []time.Duration{month, time.Second} {
		at := time.Now().Add(ahead).Format(time.RFC3339Nano)
		attempt := func() domain.MessageID {
			m := domain.Message{Payload: payload("a")}
			m.Schedule(at)
			return sendOne(t, f.b, f.queue, at, m)
		}
		first := attempt()
		if ahead == time.Second {
			receive(t, f.b, f.group, live(1, 20*time.Second))
		}
		if again := attempt(); again != first {
			t.Errorf("%v ahead: the retry has ID %s, and the first attempt %s", ahead, again, first)
		}
	}
	s, _ := f.opened(t)
	awaitDelayedCount(t, s, 1)
}

func TestLongDelaysShareSubjects(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	m := domain.Message{Payload: payload("a")}
	m.Schedule(time.Now().Add(month).Format(time.RFC3339))
	sent, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: slices.Repeat([]domain.Message{m}, 640)})
	if err != nil {
		t.Fatal(err)
	}
	s, _ := f.opened(t)
	info, err := s.store.Account.Info(t.Context(), schema.DelayStream, nil)
	if err != nil || info.State.NumSubjects > 11 {
		t.Errorf("%d subjects, %v", info.State.NumSubjects, err)
	}
	for _, i := range []int{0, 63, 300, 639} {
		if err := f.b.CancelMessage(t.Context(), f.queue, sent[i].ID); err != nil {
			t.Error(i, err)
		}
	}
	awaitDelayedCount(t, s, 636)
}

// Cancellations arrive around the due time through two nodes, while stream leaders change and the coordinator is replaced.
func TestCancelAgainstFallingDue(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoBrokers(t, domain.NewQueue{})
	project, _ := a.Host.Projects.Project(t.Context(), queue.Project)
	const messages, spacing = 300, 25 * time.Millisecond
	begin, answers := time.Now().Add(3*time.Second), make([]error, messages)
	var cancels sync.WaitGroup
	for i := range messages {
		m := domain.Message{Payload: payload(fmt.Sprint(i))}
		lead := max(time.Until(begin.Add(time.Duration(i)*spacing)), 3*time.Second) // also if the sends are slow
		m.Schedule(time.Now().Add(lead).Format(time.RFC3339Nano))
		id := sendOne(t, a, queue, "", m)
		cancels.Go(func() {
			time.Sleep(time.Until(m.At.Add(time.Duration(rand.IntN(1500)-1400) * time.Millisecond)))
			for first := true; first || store.Has(answers[i], errcode.Unavailable) && t.Context().Err() == nil; first = false {
				answers[i] = []*Broker{a, b}[i%2].CancelMessage(t.Context(), queue, id)
			}
			if again := b.CancelMessage(t.Context(), queue, id); !store.Has(again, errcode.Unavailable) && (again == nil) != (answers[i] == nil) {
				t.Errorf("message %d: the answers %v and %v differ", i, answers[i], again)
			}
		})
	}
	for round := range 4 {
		time.Sleep(time.Until(begin.Add(time.Duration(round) * 2 * time.Second)))
		cluster.StepDown(t, queue.Project, schema.DelayStream)
		third := newBroker(t, project, 2, 1) // it has no peers, so it deposes the coordinator, whose mover keeps running
		receive(t, third, group, live(1, 0))
	}
	cancels.Wait()
	s, _ := (&fixture{b: a, p: project, queue: queue}).opened(t)
	awaitDelayedCount(t, s, 0)
	delivered, cancelled := make(map[string]int), 0
	for _, m := range peekAll(t, a, queue, domain.Peek{Source: domain.InQueue, Limit: 100}) {
		delivered[string(m.Payload)]++
	}
	for i, err := range answers {
		want := 1
		if err == nil {
			want, cancelled = 0, cancelled+1
		} else {
			wantCode(t, err, errcode.TooLate)
		}
		if got := delivered[string(payload(fmt.Sprint(i)))]; got != want {
			t.Errorf("message %d is in the queue %d times after the answer %v", i, got, err)
		}
	}
	if t.Logf("%d of %d were cancelled", cancelled, messages); cancelled == 0 || cancelled == messages {
		t.Error("the cancellations did not race with the mover")
	}
}

func TestATombstoneDoesNotSpeakForALaterMessageWithItsID(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	for key, want := range map[string]bool{"": true, "key": false} {
		id := sendOne(t, f.b, f.queue, key, domain.Message{Payload: payload("a"), Delay: time.Minute})
		stored, err := s.store.Account.Next(t.Context(), schema.DelayStream, schema.DelayedWithID(f.queue.Queue, id)[0], 1)
		if err != nil {
			t.Fatal(err)
		}
		d, _ := schema.NewDueMessage(*stored)
		tombstone := jsclient.Message{Header: d.Tombstone().Header}
		if soon, late := schema.Identifies(tombstone, d.Due), schema.Identifies(tombstone, d.Due.Add(3*time.Minute)); !soon || late != want {
			t.Errorf("key %q: the tombstone counts when it is due: %v, and after the key has expired: %v", key, soon, late)
		}
	}
}

// sendScheduled sends n messages of over 1 KiB that are due in the same second, in a month.
func sendScheduled(t *testing.T, f fixture, n int) []domain.Sent {
	t.Helper()
	m := domain.Message{Payload: payload(strings.Repeat("a", 1<<10))}
	m.Schedule(time.Now().Add(month).Format(time.RFC3339))
	sent, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: slices.Repeat([]domain.Message{m}, n)})
	if err != nil {
		t.Fatal(err)
	}
	return sent
}

func TestConcurrentCancellationsOfOneSecondDoNotConflict(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	sent := sendScheduled(t, f, 48)
	s, _ := f.opened(t)
	before := s.store.Account.Conn.Stats().OutMsgs
	var all sync.WaitGroup
	for _, m := range sent {
		all.Go(func() {
			if err := f.b.CancelMessage(t.Context(), f.queue, m.ID); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	// Each needs up to three reads and two writes. The rest is room for the retries of slow requests.
	if n := int(s.store.Account.Conn.Stats().OutMsgs - before); n > 12*len(sent) {
		t.Errorf("%d cancellations made %d requests", len(sent), n)
	}
	awaitDelayedCount(t, s, 0)
}

func TestCancellingARunDoesNotReadItForEachMessage(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	other, _ := newQueue(t, f.b, f.p, domain.NewQueue{Name: "other"})
	sent := sendScheduled(t, f, 48)
	s, _ := f.opened(t)
	before := s.store.Account.Conn.Stats().InBytes
	for _, m := range slices.Backward(sent[2:]) {
		if err := f.b.CancelMessage(t.Context(), f.queue, m.ID); err != nil {
			t.Fatal(err)
		}
	}
	if read := int(s.store.Account.Conn.Stats().InBytes - before); read > 12*len(sent)<<10 {
		t.Errorf("cancelling %d messages of 1 KiB read %d KiB", len(sent), read>>10)
	}
	// The searches have read this message, too.
	wantCode(t, f.b.CancelMessage(t.Context(), other, sent[1].ID), errcode.MessageNotFound)
	awaitDelayedCount(t, s, 2)
}
