package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
)

// once returns one message per letter, with the letter as both payload and deduplication ID.
func once(q *Queue, letters string) (out []*Outgoing) {
	for letter := range strings.SplitSeq(letters, "") {
		out = append(out, NewOutgoing(q, domain.Message{Payload: []byte(letter), Once: letter}, MessageID(q.Ref, "", 0)))
	}
	return out
}

func TestStoreInOrderReturnsSequences(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.FIFO})
	for _, batch := range []struct {
		letters string
		want    []uint64
	}{{"a", []uint64{1}}, {"bcd", []uint64{2, 3, 4}}, {"bcd", []uint64{2, 3, 4}}, {"ecf", []uint64{5, 3, 6}}, {"ggh", []uint64{7, 7, 8}}, {"ij", []uint64{9, 10}}} {
		out := once(q, batch.letters)
		results, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: out, Strategy: SkipRejected})
		if err != nil {
			t.Fatal(err)
		}
		var places []uint64
		for i, o := range results {
			places = append(places, o.Sequence)
			m, err := s.Account.Get(t.Context(), schema.StreamName(q.Ref.Queue), o.Sequence)
			if err != nil || o.Err != nil || string(m.Payload) != string(out[i].Message.Data) || schema.IDOf(m) != o.ID {
				t.Errorf("%s with the id %s is stored as %+v: %v, %v", out[i].Message.Data, o.ID, m, o.Err, err)
			}
		}
		if !slices.Equal(places, batch.want) {
			t.Errorf("%s are at %v, want %v", batch.letters, places, batch.want)
		}
	}
}

func TestNoMessageOfAStrictSendOvertakesARejectedOne(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.FIFO})
	req := domain.Send{InOrder: true, Strict: true}
	for _, letter := range []string{"a", "b", "c"} {
		req.Messages = append(req.Messages, domain.Message{Payload: []byte(letter), Once: letter})
	}
	b := NewBatch(q, req, "")
	b.Messages[1].Message.Data = make([]byte, domain.MaxBulkBytes+100<<10)
	results, err := s.Publisher.Publish(t.Context(), q, b)
	if err != nil {
		t.Fatal(err)
	}
	if err := results[1].Err; err == nil || Has(err, errcode.Unavailable) || results[2].Err == nil || !slices.Equal(bodies(t, s, q), []string{"a"}) {
		t.Errorf("the outcomes are %v and %v; stored are %.10q", err, results[2].Err, bodies(t, s, q))
	}
}

func TestNoMessageOvertakesARetryableFailure(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{Mode: domain.FIFO})
	out := once(q, "abc")
	out[1].Message.Subject = schema.MessageSubject(domain.NewQueueID(), nil) // no responders: simulates an outage that affects only this message
	results, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: out, Strategy: SkipRejected})
	if err != nil {
		t.Fatal(err)
	}
	if results[0].Err != nil || !Has(results[1].Err, errcode.Unavailable) || !Has(results[2].Err, errcode.Unavailable) {
		t.Errorf("the outcomes are %v, %v, %v", results[0].Err, results[1].Err, results[2].Err)
	}
	if got := bodies(t, s, q); !slices.Equal(got, []string{"a"}) {
		t.Errorf("stored are %v", got)
	}
}

func BenchmarkStoreInOrder(b *testing.B) {
	s, q := open(b, domain.NewQueue{Mode: domain.FIFO})
	out := make([]*Outgoing, domain.MaxBatch)
	for n := 0; b.Loop(); n++ {
		for i := range out {
			out[i] = NewOutgoing(q, domain.Message{Payload: []byte("m"), Once: fmt.Sprint(n, i)}, "")
		}
		if err := s.Publisher.storeInOrder(b.Context(), q, newFlights(out), SkipRejected); err != nil {
			b.Fatal(err)
		}
	}
}
