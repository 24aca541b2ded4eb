package schema

import (
	"testing"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// The literal header values in this test pin the stored format.
func TestMessageIDComesFromTheFirstHeaderThatHasOne(t *testing.T) {
	const batch, own, deduplication = "AaMAAAABAQIDBAUA", "own", "deduplication"
	for name, c := range map[string]struct {
		header map[string]string
		want   domain.MessageID
	}{
		"first of a bulk request": {map[string]string{"Nats-Batch-Id": batch, "Nats-Batch-Sequence": "1"}, "01a30000-0001-7000-8001-020304050000"},
		"a later attempt":         {map[string]string{"Nats-Batch-Id": "AaMAAAABAQIDBAUH", "Nats-Batch-Sequence": "1"}, "01a30000-0001-7000-8001-020304050000"},
		"last of a bulk request":  {map[string]string{"Nats-Batch-Id": batch, "Nats-Batch-Sequence": "1000", "Nats-Msg-Id": deduplication}, "01a30000-0001-7000-8001-0203040503e7"},
		"with an ID of its own":   {map[string]string{"Nats-Batch-Id": batch, "Nats-Batch-Sequence": "1", "Dms-Id": own}, own},
		"combined sends":          {map[string]string{"Nats-Batch-Id": "3w5e11264sgsf", "Nats-Batch-Sequence": "1", "Nats-Msg-Id": deduplication}, deduplication},
		"an earlier version":      {map[string]string{"Nats-Batch-Id": uuid.New().String(), "Nats-Batch-Sequence": "1", "Nats-Msg-Id": deduplication}, deduplication},
		"without a position":      {map[string]string{"Nats-Batch-Id": batch, "Nats-Msg-Id": deduplication}, deduplication},
		"not base64":              {map[string]string{"Nats-Batch-Id": "................", "Nats-Batch-Sequence": "1", "Nats-Msg-Id": deduplication}, deduplication},
	} {
		m := jsclient.Message{Seq: 7, Subject: MessageSubject(domain.NewQueueID(), nil), Header: nats.Header{}, Stored: time.Now()}
		for name, value := range c.header {
			m.Header.Set(name, value)
		}
		if got := IDOf(m); got != c.want {
			t.Errorf("%s: the ID is %q, want %q", name, got, c.want)
		}
		if got := IDOf(jsclient.Message{Header: CopyOf(domain.NewQueueID(), m).Header}); got != c.want {
			t.Errorf("%s: the ID of a copy is %q, want %q", name, got, c.want)
		}
		if Detach(&m); IDOf(m) != c.want {
			t.Errorf("%s: the ID after a restore is %q, want %q", name, IDOf(m), c.want)
		}
	}
}

func TestBatchIDGivesTimeOrderedUUIDs(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_123)
	b := NewBatchID(now)
	if b == NewBatchID(now) || b.Header(0) == b.Header(1) || len(b.Header(0)) != batchHeaderLength {
		t.Errorf("the headers are %q and %q", b.Header(0), b.Header(1))
	}
	id := uuid.MustParse(string(b.MessageID(999)))
	if at, ok := TimeOfID(b.MessageID(999)); !ok || id[8]>>6 != 0b10 || !at.Equal(now) {
		t.Errorf("%s has version %d, variant %b and time %s", id, versionOf(id), id[8]>>6, at)
	}
	if got, ok := BatchIDOf(b.MessageID(999)); !ok || got != b {
		t.Errorf("the batch of a message is %v, want %v", got, b)
	}
	if _, ok := BatchIDOf("01a30000-0001-8000-8001-020304050000"); ok {
		t.Error("an ID that derives from an idempotency key has a batch")
	}
}
