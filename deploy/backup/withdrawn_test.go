package backup

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

func TestARestoreOmitsOnlyTheWithdrawnDelayedMessages(t *testing.T) {
	const id, otherID = "2f1c6c0e-7a55-4c58-9f0b-0d7a1b6e2a11", "2f1c6c0e-7a55-4c58-9f0b-0d7a1b6e2a12"
	purged, cancelled, other, now := domain.NewQueueID(), domain.NewQueueID(), domain.NewQueueID(), time.Now()
	stored := func(m *nats.Msg, seq uint64, after time.Duration) jsclient.Message {
		return jsclient.Message{Subject: m.Subject, Header: m.Header, Seq: seq, Stored: now.Add(after)}
	}
	delayed := func(queue domain.QueueID, id domain.MessageID, delay time.Duration) *nats.Msg {
		return schema.Delayed(queue, id, schema.MessageSubject(queue, nil), domain.Message{Delay: delay}, now)
	}
	due, err := schema.NewDueMessage(stored(delayed(cancelled, id, time.Minute), 1, 0))
	if err != nil {
		t.Fatal(err)
	}
	s, tombstone := &Stream{Config: schema.DelayConfig(), Started: now}, stored(due.Tombstone(), 10, -2*time.Minute) // of a repeated cancel
	v := &Verified{cancelled: newCancellations(s), queues: map[domain.QueueID]*savedQueue{
		purged: {record: schema.Record{DelayPurge: schema.DelayPurge{Last: 10, At: now.UnixMilli()}}}, cancelled: {}, other: {},
	}}
	v.cancelled.add(tombstone)

	for name, c := range map[string]struct {
		message   jsclient.Message
		withdrawn bool
	}{
		"the last purged message":      {stored(delayed(purged, id, time.Minute), 10, -time.Second), true},
		"sent during the purge":        {stored(delayed(purged, id, time.Minute), 11, -time.Second), false},
		"in a stream that began again": {stored(delayed(purged, id, time.Minute), 1, time.Second), false},
		"a seal of the purged queue":   {stored(schema.Seal(purged, now), 1, -time.Second), false},
		"the cancelled message":        {due.Message, true},
		"its tombstone":                {tombstone, false},
		"sent again later":             {stored(delayed(cancelled, id, time.Minute), 11, 0), false},
		"with another due time":        {stored(delayed(cancelled, id, 2*time.Minute), 1, 0), false},
		"with another ID":              {stored(delayed(cancelled, otherID, time.Minute), 1, 0), false},
		"in another queue":             {stored(delayed(other, id, time.Minute), 1, -time.Second), false},
	} {
		if got := v.wasWithdrawn(s, c.message); got != c.withdrawn {
			t.Errorf("%s: withdrawn is %t", name, got)
		}
	}
}
