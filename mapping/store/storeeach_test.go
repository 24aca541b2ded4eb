package store

import (
	"context"
	"testing"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"

	"github.com/nats-io/nats.go"
)

// A send may be reported as failed only if the message is certain never to be delivered.
func TestUnconfirmedSendIsNotReportedAsFailed(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.FIFO})
	unanswered := s.Account.Conn.NewInbox()
	if _, err := s.Account.Conn.Subscribe(unanswered, func(*nats.Msg) {}); err != nil {
		t.Fatal(err)
	}
	for _, cause := range []error{context.Canceled, errcode.Errorf(errcode.Unavailable, "the node is stopping")} {
		ended, end := context.WithCancelCause(t.Context())
		end(cause)
		for name, store := range map[string]func([]*flight){
			"each by itself": func(out []*flight) { s.Publisher.storeEach(ended, out) },
			"together":       func(out []*flight) { (&atomicBatch{publisher: s.Publisher, out: out}).store(ended) },
		} {
			out := newFlights(once(q, "ab"))
			for _, o := range out {
				o.Message.Subject = unanswered
			}
			store(out)
			if out[0].result.Err != nil || out[1].result.Err != nil || !Has(ToError(unresolved(out)), errcode.Unavailable) {
				t.Errorf("%s, ended by %q: they have failed with %v and %v, and the request with %v", name, cause, out[0].result.Err, out[1].result.Err, unresolved(out))
			}
		}
	}
}
