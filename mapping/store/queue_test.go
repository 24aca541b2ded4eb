package store

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

func TestSettingsComeFromTheLatestReadOfTheRecord(t *testing.T) {
	older := &schema.Record{Attributes: schema.Attributes{MaxConsume: new(1)}}
	latest := &schema.Record{Attributes: schema.Attributes{
		MaxConsume: new(3), Retention: new(72), Keep: new(domain.KeepRetained), SQS: map[string]string{domain.SQSDeadQueue: "dead", domain.SQSDelay: "5"},
	}}
	for name, test := range map[string]struct {
		events func(*Queue)
		cached *schema.Record
	}{
		"no change during the read":       {func(q *Queue) { q.cacheRecord(latest, 0) }, latest},
		"a change during the first read":  {func(q *Queue) { q.Invalidate(); q.cacheRecord(latest, 0) }, nil},
		"a change during every read":      {func(q *Queue) { q.Invalidate(); q.cacheRecord(older, 0); q.Invalidate(); q.cacheRecord(latest, 1) }, nil},
		"an earlier read ends last":       {func(q *Queue) { q.Invalidate(); q.cacheRecord(latest, 1); q.cacheRecord(older, 0) }, latest},
		"a read ends after an own change": {func(q *Queue) { q.Invalidate(); q.Learn(latest); q.cacheRecord(older, 0) }, nil},
	} {
		q := &Queue{Queue: domain.Queue{NewQueue: domain.NewQueue{Mode: domain.FIFO, Keep: domain.KeepUnread}, Retention: time.Hour}}
		q.Learn(&schema.Record{})
		test.events(q)
		got := [...]any{q.MaxConsume(), time.Duration(q.KeptFor.Load()), q.Trims.Load(), q.DeadQueue(), time.Duration(q.Delay.Load())}
		if want := [...]any{3, 72 * time.Hour, false, domain.QueueID("dead"), 5 * time.Second}; got != want {
			t.Errorf("%s: the settings are %v, want %v", name, got, want)
		}
		if q.record != test.cached {
			t.Errorf("%s: the cached record is %+v, want %+v", name, q.record, test.cached)
		}
	}
}
