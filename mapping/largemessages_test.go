package mapping

import (
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"
)

// Streams created by earlier versions have a lower message size limit.
func TestStreamsOfEarlierVersionsAcceptLargeMessages(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	s, _ := f.opened(t)
	if err := s.DelayStore.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{schema.StreamName(f.queue.Queue), schema.DeadStream, schema.DelayStream} {
		info, err := s.Info(t.Context(), name, nil)
		if err != nil {
			t.Fatal(err)
		}
		info.Config.MaxMsgSize = schema.FormerMaxStored
		if _, err := s.JS.UpdateStream(testkit.Context(t), info.Config); err != nil {
			t.Fatal(err)
		}
	}
	large := strings.Repeat(`\"`, 1<<20) // 1 MiB of quotes, JSON-escaped
	for _, delay := range []time.Duration{time.Second, 0} {
		sent, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{{Payload: payload(large), Delay: delay}}})
		if err != nil || sent[0].Err != nil {
			t.Fatalf("a large message with a delay of %v: %v, %+v", delay, err, sent)
		}
	}
	for i, req := range []domain.Receive{live(1, 10*time.Second), live(1, 10*time.Second), dead(1, 10*time.Second), dead(1, 10*time.Second)} {
		got := receive(t, f.b, f.group, req)
		if len(got) != 1 || string(got[0].Payload) != string(payload(large)) {
			t.Fatalf("%d messages come, or others", len(got))
		}
		if i < 2 {
			acknowledge(t, f.b, f.group, domain.Live, acks(got, false), 0) // the failure dead-letters the message
		} else {
			acknowledge(t, f.b, f.group, domain.Dead, acks(got), 1)
		}
	}
}
