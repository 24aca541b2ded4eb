package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

// storeFunc makes one attempt to store a request of n messages with an Idempotency-Key.
type storeFunc func(ctx context.Context, s *Project, q *Queue, key, fingerprint string, n int) (Results, error)

func withIDHeaders(ctx context.Context, s *Project, q *Queue, key, fingerprint string, n int) (Results, error) {
	out := namedRequest(q, key, fingerprint, n)
	return s.Publisher.Publish(ctx, q, Batch{Messages: out, Strategy: sharedID})
}

func withBatchID(ctx context.Context, s *Project, q *Queue, key, fingerprint string, n int) (Results, error) {
	b := newBulk(q, domain.Send{Key: key, Messages: slices.Repeat([]domain.Message{{Payload: []byte("a")}}, n)}, fingerprint)
	return s.Publisher.Publish(ctx, q, b)
}

// storeKeyed retries a request with an Idempotency-Key like a client, and returns the IDs of its response.
func storeKeyed(t *testing.T, s *Project, q *Queue, store storeFunc, key string, n int) (ids []domain.MessageID) {
	t.Helper()
	var out Results
	err := error(&errcode.Error{Code: errcode.Unavailable})
	for ctx := testkit.Context(t); Has(err, errcode.Unavailable) && ctx.Err() == nil; {
		out, err = store(ctx, s, q, key, "fingerprint", n)
	}
	for _, o := range out {
		if err != nil || !o.Stored {
			t.Errorf("%s is not stored: %v, %v", key, err, o.Err)
			return nil
		}
		ids = append(ids, o.ID)
	}
	return ids
}

// storedIDs returns the IDs of the queue's first n messages.
func storedIDs(t *testing.T, s *Project, q *Queue, n int) (ids []domain.MessageID) {
	t.Helper()
	for seq := range n {
		m, err := s.Account.GetStored(t.Context(), schema.StreamName(q.Ref.Queue), uint64(seq+1))
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, schema.IDOf(m))
	}
	return ids
}

// Nodes learn at different times that a project uses batch IDs, so a request and its retry can be stored in different ways.
func TestARetriedBulkRequestReturnsTheStoredIDs(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	const n = 12
	var returned []domain.MessageID
	for i, first := range []storeFunc{withIDHeaders, withBatchID} {
		ids := storeKeyed(t, s, q, first, fmt.Sprint(i), n)
		for j, retry := range []storeFunc{withIDHeaders, withBatchID} {
			if again := storeKeyed(t, s, q, retry, fmt.Sprint(i), n); !slices.Equal(again, ids) {
				t.Errorf("retry %d of request %d returned %v, want %v", j, i, again, ids)
			}
		}
		if _, err := withBatchID(t.Context(), s, q, fmt.Sprint(i), "other", n); !Has(err, errcode.KeyReused) {
			t.Errorf("another request with the key of request %d: %v", i, err)
		}
		returned = append(returned, ids...)
	}
	if stored := storedIDs(t, s, q, 2*n); !slices.Equal(stored, returned) || len(slices.Compact(slices.Sorted(slices.Values(stored)))) != 2*n {
		t.Errorf("the stored IDs are %v, and the returned ones %v", stored, returned)
	}
	wantMessageCount(t, s, q, 2*n)
}

func TestBulkIDsAgreeAcrossLeaderChanges(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	const n, rounds = 100, 3
	var returned []domain.MessageID
	for round := range rounds {
		var senders sync.WaitGroup
		var racing [2][]domain.MessageID
		for i := range racing {
			senders.Go(func() { racing[i] = storeKeyed(t, s, q, withBatchID, fmt.Sprint(round), n) })
		}
		cluster.StepDown(t, s.ID, schema.StreamName(q.Ref.Queue))
		senders.Wait()
		if !slices.Equal(racing[0], racing[1]) {
			t.Errorf("round %d: two senders of one request got different IDs", round)
		}
		returned = append(returned, racing[0]...)
	}
	if !slices.Equal(storedIDs(t, s, q, rounds*n), returned) {
		t.Error("the stored IDs differ from the returned ones")
	}
	wantMessageCount(t, s, q, rounds*n)
}

// The expected sizes are those in operations/sizing.md, minus the 11 bytes of JSON around a body.
func TestStoredOverheadOfBulkMessages(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	const n = domain.MaxBulkSend
	storeNamed(t, s, q, "leader", "", 2)
	name := schema.StreamName(q.Ref.Queue)
	before, err := s.Account.Info(t.Context(), name, nil)
	if err == nil {
		_, err = withBatchID(testkit.Context(t), s, q, "", "", n)
	}
	if err != nil {
		t.Fatal(err)
	}
	after, err := s.Account.Info(t.Context(), name, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := int(after.State.Bytes-before.State.Bytes+n/2)/n - len("a"); got != 145 {
		t.Errorf("a message has an overhead of %d bytes, want 145", got)
	}
}
