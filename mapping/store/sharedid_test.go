package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// namedRequest returns n messages whose IDs derive from the name. With a fingerprint the name acts as an Idempotency-Key.
func namedRequest(q *Queue, name, fingerprint string, n int) []*Outgoing {
	out := make([]*Outgoing, n)
	for i := range out {
		m, id := domain.Message{Payload: fmt.Appendf(nil, "%s.%d", name, i)}, MessageID(q.Ref, name, i)
		if out[i] = NewOutgoing(q, m, id); fingerprint != "" {
			out[i] = newIdempotent(q, m, id, fingerprint)
		}
	}
	return out
}

// storeNamed retries like a client until the request is stored.
func storeNamed(t *testing.T, s *Project, q *Queue, name, fingerprint string, n int) {
	t.Helper()
	var results Results
	err := error(&errcode.Error{Code: errcode.Unavailable})
	for ctx := testkit.Context(t); Has(err, errcode.Unavailable) && ctx.Err() == nil; {
		results, err = s.Publisher.Publish(ctx, q, Batch{Messages: namedRequest(q, name, fingerprint, n), Strategy: sharedID})
	}
	for i, o := range results {
		if err != nil || !o.Stored || o.ID != MessageID(q.Ref, name, i) {
			t.Errorf("%s.%d has the ID %s: %v, %v", name, i, o.ID, err, o.Err)
			return
		}
	}
}

func wantMessageCount(t *testing.T, s *Project, q *Queue, want int) {
	t.Helper()
	marker, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: namedRequest(q, "marker", "", 1), Strategy: SkipRejected})
	if err != nil || marker[0].Sequence != uint64(want+1) {
		t.Errorf("the next sequence is %d, want %d: %v", marker[0].Sequence, want+1, errors.Join(err, marker[0].Err))
	}
}

func TestSharedIDIsOnTheLastMessage(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	const n = 12
	storeNamed(t, s, q, "a", "first", n)
	for i := range n {
		m, err := s.Account.GetStored(t.Context(), schema.StreamName(q.Ref.Queue), uint64(i+1))
		last := i == n-1
		if err != nil || schema.IDOf(m) != MessageID(q.Ref, "a", i) || (m.Header.Get(jetstream.MsgIDHeader) != "") != last || schema.HasClientID(m) != last {
			t.Errorf("message %d has the headers %v: %v", i, m.Header, err)
		}
	}
}

func TestSharedIDDetectsAReusedKey(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	storeNamed(t, s, q, "bulk", "first", 20)
	if _, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: namedRequest(q, "small", "first", 3), Strategy: keyed}); err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string]Batch{
		"longer after bulk": {Messages: namedRequest(q, "bulk", "other", 30), Strategy: sharedID},
		"small after bulk":  {Messages: namedRequest(q, "bulk", "other", 3), Strategy: keyed},
		"bulk after small":  {Messages: namedRequest(q, "small", "other", 20), Strategy: sharedID},
	} {
		if _, err := s.Publisher.Publish(t.Context(), q, b); !Has(err, errcode.KeyReused) {
			t.Errorf("%s: %v, want KeyReused", name, err)
		}
	}
	wantMessageCount(t, s, q, 23)
}

func TestSharedIDIsNotUsedUpByAnIncompleteBatch(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	storeNamed(t, s, q, "first", "", 2)
	out := namedRequest(q, "a", "", 3)
	shareID(out)
	out[2].Message.Header.Set("Nats-Batch-Commit", "1")
	var reply *nats.Msg
	for _, i := range []int{0, 2} {
		m := out[i].Message
		m.Header.Set("Nats-Batch-Id", "gap")
		m.Header.Set("Nats-Batch-Sequence", fmt.Sprint(i+1))
		call, err := s.Account.Calls.Start(m)
		if err == nil {
			reply, err = call.Wait(testkit.Context(t))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := jsclient.Reply(reply, nil); jsclient.Code(err) != jsclient.CodeBatchIncomplete {
		t.Fatalf("a batch with a gap: %v", err)
	}
	storeNamed(t, s, q, "a", "", 3)
	wantMessageCount(t, s, q, 5)
}

// Two senders race with each request while leaders change. Small requests are also combined with others.
func TestSharedIDStoresOnceAcrossLeaderChanges(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	total := 0
	for round := range 3 {
		var senders sync.WaitGroup
		for i, r := range []struct {
			fingerprint string
			n           int
		}{{"", 2}, {"", 10}, {"", domain.MaxBulkSend}, {"keyed", domain.MaxBulkSend}} {
			total += r.n
			for range 2 {
				senders.Go(func() { storeNamed(t, s, q, fmt.Sprint(round, "-", i), r.fingerprint, r.n) })
			}
		}
		cluster.StepDown(t, s.ID, schema.StreamName(q.Ref.Queue))
		senders.Wait()
	}
	wantMessageCount(t, s, q, total)
}

func TestSharedIDAvoidsRepublishingAfterALostResponse(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	storeNamed(t, s, q, "a", "", domain.MaxBulkSend)
	out := namedRequest(q, "a", "", domain.MaxBulkSend)
	shareID(out)
	b := &sharedBatch{atomicBatch: atomicBatch{publisher: s.Publisher, out: newFlights(out), call: s.Account.Calls.Expect()}, q: q}
	defer b.release()
	before := s.Account.Conn.Stats().OutMsgs
	if err := s.Publisher.retrySend(t.Context(), q, b.attempt); err != nil || resultsOf(b.out).LastSequence() != domain.MaxBulkSend {
		t.Fatalf("stored up to %d: %v", resultsOf(b.out).LastSequence(), err)
	}
	if n := s.Account.Conn.Stats().OutMsgs - before; n >= domain.MaxBulkSend {
		t.Errorf("the retry published %d messages", n)
	}
}

func TestBulkSendsWaitForASlot(t *testing.T) {
	t.Parallel()
	var q Queue
	var release func()
	for range maxConcurrentBulk {
		release, _ = q.AdmitBulk(t.Context())
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := q.AdmitBulk(ctx); !Has(err, errcode.Unavailable) {
		t.Fatalf("without a free slot: %v", err)
	}
	release()
	if _, err := q.AdmitBulk(t.Context()); err != nil {
		t.Fatal(err)
	}
}
