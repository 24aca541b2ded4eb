package store

import (
	"context"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// announce notifies the project of a queue's current record, and returns a counter of subsequent record reads.
func announce(t *testing.T, s *Project, id domain.QueueID) (reads *int) {
	t.Helper()
	value, revision, err := s.Records.Get(t.Context(), schema.RecordKey(id))
	if err != nil {
		t.Fatal(err)
	}
	s.RecordChanged(id, value, revision)
	reads = new(int)
	s.Records.find = func(ctx context.Context, stream string, request map[string]any) (jsclient.Message, error) {
		*reads++
		return s.Account.Find(ctx, stream, request)
	}
	return reads
}

func createHibernated(t *testing.T, s *Project, name string) (domain.QueueID, error) {
	t.Helper()
	q := domain.Queue{NewQueue: domain.NewQueue{Name: name, Mode: domain.Normal}, Ref: domain.QueueRef{Project: s.ID, Queue: domain.NewQueueID()}}
	return q.Ref.Queue, s.Catalog.CreateHibernated(t.Context(), q, schema.QueueConfig(q.Ref.Queue, q.NewQueue, time.Now()))
}

func TestAnnouncedRecordSavesAReadAndLosesNoUpdate(t *testing.T) {
	s, _ := open(t, domain.NewQueue{Mode: domain.Normal})
	id, err := createHibernated(t, s, "asleep")
	if err != nil {
		t.Fatal(err)
	}
	s.Drop(id) // simulate a node that has not cached the queue
	reads := announce(t, s, id)
	q, _, err := s.QueueAndRecord(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	add := func(name string) (*schema.Record, error) {
		return s.ChangeExisting(t.Context(), q, func(r *schema.Record) error {
			return r.AddGroupsWithin([]schema.Group{schema.NewGroup(name, time.Now())}, tenancy.Limits{GroupsPerQueue: 3})
		})
	}
	if _, err := add("first"); err != nil || *reads > 0 {
		t.Errorf("%d records are read, want none: %v", *reads, err)
	}
	// The following changes are not announced, so the cached announcement becomes stale.
	if r, err := add("second"); err != nil || len(r.Groups) != 2 {
		t.Errorf("the record is %+v, %v; want both groups", r, err)
	}
	announce(t, s, id)
	if err := s.Records.Purge(t.Context(), schema.QueueCtlKeys(id)...); err != nil {
		t.Fatal(err)
	}
	if _, err := add("third"); !Has(err, errcode.QueueNotFound) {
		t.Errorf("a deleted queue gets a group: %v", err)
	}
}

func TestEvictedAnnouncementStillCountsAsAChange(t *testing.T) {
	var a announcementCache
	id := domain.NewQueueID()
	a.add(id, []byte("new"), 7)
	a.add(id, []byte("late"), 5)
	if last, ok := a.get(id); !ok || string(last.value) != "new" || !a.changedAfter(id, 6) || a.changedAfter(id, 7) {
		t.Errorf("the last announcement is %+v, %v; want that of revision 7", last, ok)
	}
	for i := range uint64(maxAnnouncements) {
		a.add(domain.NewQueueID(), nil, 8+i)
	}
	if _, ok := a.get(id); ok || !a.changedAfter(id, 6) {
		t.Errorf("kept: %v, changed: %v; want it dropped, and changed", ok, a.changedAfter(id, 6))
	}
}
