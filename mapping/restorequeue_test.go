package mapping

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// restoreWith restores an empty queue, and calls meanwhile when its stream exists.
func (f *fixture) restoreWith(t *testing.T, name string, meanwhile func(id domain.QueueID, stream string)) (RestoredQueue, error) {
	return f.b.RestoreQueue(testkit.Context(t), f.p.ID, QueueBackup{
		Name: name, Config: schema.QueueConfig(domain.NewQueueID(), domain.NewQueue{Name: name, Mode: domain.Normal}, time.Now()),
		State: jetstream.StreamState{Msgs: 1}, Related: func(func(jsclient.Message, error) bool) {},
		Load: func(ctx context.Context, _ *jsclient.Account, c jetstream.StreamConfig, _ func(*jsclient.Message)) error {
			s, _ := f.opened(t)
			if err := s.store.Streams.Create(ctx, c); err != nil {
				return err
			}
			id, _ := schema.ParseStreamName(c.Name)
			meanwhile(id, c.Name)
			return nil
		},
	})
}

func TestAQueueIsInvisibleUntilItsRestoreIsComplete(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Name: "other", Mode: domain.Normal})
	s, _ := f.opened(t)
	monitored := func(id domain.QueueID, stream string) bool {
		all, err := f.b.Stats(t.Context(), f.p.ID, []StreamStats{{Name: stream, Led: true, First: 1}})
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(all, func(q domain.QueueStats) bool { return q.Ref.Queue == id })
	}
	restored, err := f.restoreWith(t, "slow", func(id domain.QueueID, stream string) {
		if monitored(id, stream) {
			t.Error("the unfinished queue has metrics")
		}
		if _, err := s.store.Queue(t.Context(), id); !store.Has(err, errcode.QueueNotFound) { // the scans for pending work use the same lookup
			t.Errorf("looking up the unfinished queue: %v", err)
		}
	})
	if err != nil || !monitored(restored.ID, schema.NumberedStream(restored.ID, 1)) {
		t.Errorf("the restored queue has no metrics: %v", err)
	}

	_, err = f.restoreWith(t, "opened", func(id domain.QueueID, _ string) {
		if _, err := s.store.Records.Put(t.Context(), schema.RecordKey(id), []byte(`{"stream":{}}`), 0, 0); err != nil {
			t.Error(err)
		}
	})
	if !store.Has(err, errcode.Unavailable) || !strings.Contains(err.Error(), "repeat the restore") {
		t.Errorf("the restore of a queue that got a record early: %v", err)
	}
	if _, err := f.restoreWith(t, "opened", func(domain.QueueID, string) {}); err != nil {
		t.Errorf("the repeated restore: %v", err)
	}
}
