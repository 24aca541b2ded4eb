package store

import (
	"context"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// A due message has left the delay stream. The test simulates a stale leader: the queue does not return the message
// until its leader is confirmed.
func TestDueMessageIsFoundDespiteStaleLeader(t *testing.T) {
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	if err := s.DelayStore.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	m, index := domain.Message{Payload: []byte("a"), Delay: time.Second}, MessageID(q.Ref, "key", 0)
	o := newIdempotent(q, m, index, "request")
	confirmed := sync.OnceFunc(func() {
		if _, err := s.Account.Publish(t.Context(), nats.NewMsg(schema.MessageSubject(q.Ref.Queue, nil)), string(o.ID)); err != nil {
			t.Error(err)
		}
	})
	present := s.Account.Present
	s.Account.Present = func(stream string) string {
		if stream == schema.StreamName(q.Ref.Queue) {
			confirmed()
		}
		return present(stream)
	}
	compare := func(o *Outgoing) error { // retries as a send does, because a new stream may not respond yet
		return jsclient.RetryDuringElection(t.Context(), func(ctx context.Context) error { return s.Publisher.compareMoved(ctx, o) })
	}
	if err := compare(o); err != nil {
		t.Errorf("the same request: %v", err)
	}
	if err := compare(newIdempotent(q, m, index, "another request")); !Has(err, errcode.KeyReused) {
		t.Errorf("another request: %v; want that its key is refused", err)
	}
}

// The node's cached stream name is stale. The resulting error must not be taken as proof that the message is missing.
func TestDueMessageLookupRetriesAfterStreamChange(t *testing.T) {
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	if err := s.DelayStore.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	o := newIdempotent(q, domain.Message{Payload: []byte("a"), Delay: time.Second}, MessageID(q.Ref, "key", 0), "request")
	present := s.Account.Present
	s.Account.Present = func(stream string) string {
		if stream != schema.StreamName(q.Ref.Queue) {
			return present(stream)
		}
		s.Account.Present = present
		return "deleted"
	}
	if err := s.Publisher.compareMoved(t.Context(), o); !jsclient.IsTransient(err) {
		t.Errorf("%v; want an error that may pass", err)
	}
}
