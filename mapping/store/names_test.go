package store

import (
	"testing"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

func TestStreamCreatedSinceLastCountKeepsItsName(t *testing.T) {
	s, _ := open(t, domain.NewQueue{Mode: domain.Normal})
	s.Catalog.unclaimed.Store(&[]domain.QueueID{})
	if err := s.Catalog.MarkName(t.Context(), "orders"); err != nil { // every creation of a queue with a stream does this first
		t.Fatal(err)
	}
	if _, err := createHibernated(t, s, "orders"); !Has(err, errcode.QueueExists) {
		t.Errorf("a second queue gets the name: %v", err)
	}
	if n, err := s.Catalog.CountQueues(t.Context()); err != nil || n != 1 || !s.Catalog.streamMayHave("orders") {
		t.Errorf("%d queues, %v; want the one whose stream has the name", n, err)
	}
}

func TestStreamsAreSearchedOnlyForNamesThatTheyMayHave(t *testing.T) {
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	if !s.Catalog.streamMayHave("invoices") {
		t.Error("a name is free before the queues were counted")
	}
	free := func() (string, bool) {
		if _, err := s.Catalog.CountQueues(t.Context()); err != nil {
			t.Fatal(err)
		}
		return "the name of the queue is not known", !s.Catalog.streamMayHave("invoices")
	}
	delete(s.queues, q.Ref.Queue)
	if _, ok := free(); ok {
		t.Error("a name is free beside a queue that is not known")
	}
	testkit.Eventually(t, free)
	if !s.Catalog.streamMayHave(q.Name) {
		t.Error("the name of the queue is free")
	}
}
