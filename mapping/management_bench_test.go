package mapping

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
)

var (
	benched = flag.Int("bench.messages", 20_000, "messages in the queue that is looked at")
	body    = flag.Int("bench.body", 200, "bytes of their bodies")
	storage = flag.Int64("bench.storage", 256<<20, "bytes that the project may store")
)

// BenchmarkPeek reads pages of 100 messages at random positions.
func BenchmarkPeek(b *testing.B) {
	p := enginetest.NewProject()
	p.Limits.StoredBytes = *storage
	cluster.Provision(b, p)
	f := fixture{b: newBroker(b, p, 0, 1), p: p}
	f.queue, f.group = newQueue(b, f.b, p, domain.NewQueue{})
	fill(b, f, *benched)
	page := func(p domain.Peek) time.Duration {
		began := time.Now()
		got, err := f.b.Peek(b.Context(), f.queue, p)
		if err != nil || len(got.Messages) != 100 {
			b.Fatalf("%d messages, %v", len(got.Messages), err)
		}
		return time.Since(began)
	}
	for name, p := range map[string]domain.Peek{"oldest": {}, "newest": {Newest: true}} {
		b.Run(name, func(b *testing.B) {
			p.Source, p.Limit = domain.InQueue, 100
			var took []time.Duration
			for i := 0; b.Loop(); i++ {
				p.FromSequence = uint64(100 + (i*7919)%(*benched-200))
				took = append(took, page(p))
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "p50-ms")
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "p99-ms")
		})
	}
}

// fill stores n messages, many at a time.
func fill(b *testing.B, f fixture, n int) {
	b.Helper()
	s, release, err := f.b.session(b.Context(), f.p.ID)
	if err != nil {
		b.Fatal(err)
	}
	defer release()
	q, err := s.store.Queue(b.Context(), f.queue.Queue)
	if err != nil {
		b.Fatal(err)
	}
	content := payload(fmt.Sprintf("%0*d", *body, 7))
	for done := 0; done < n; {
		batch := make([]*store.Outgoing, min(1000, n-done))
		for i := range batch {
			batch[i] = store.NewOutgoing(q, domain.Message{Payload: content}, store.MessageID(f.queue, "", i))
		}
		results, err := s.store.Publisher.Publish(b.Context(), q, store.Batch{Messages: batch})
		if err != nil {
			b.Fatal(err)
		}
		if last := results[len(results)-1]; last.Err != nil {
			b.Fatalf("after %d messages: %v", done, last.Err)
		}
		done += len(batch)
	}
}

// BenchmarkRedrive redrives dead letters of 1 KB without a rate limit.
func BenchmarkRedrive(b *testing.B) {
	for _, target := range []domain.Target{domain.ToGroup, domain.ToQueue} {
		b.Run(string(target), func(b *testing.B) {
			const letters = 10_000
			f := newFixture(b, domain.NewQueue{MaxConsumeCount: 1})
			s, release, err := f.b.session(b.Context(), f.p.ID)
			if err != nil {
				b.Fatal(err)
			}
			defer release()
			var rate float64
			for b.Loop() {
				b.StopTimer()
				storeDeadLetters(b, s, f.group, letters)
				b.StartTimer()
				began := time.Now()
				job, err := f.b.Redrive(b.Context(), f.group, domain.Redrive{Target: target})
				if err != nil {
					b.Fatal(err)
				}
				if j := finished(b, f.b, f.group, job.ID); j.Moved != letters {
					b.Fatalf("the job is %+v", j)
				}
				rate = letters / time.Since(began).Seconds()
			}
			b.ReportMetric(rate, "msg/s")
		})
	}
}

// storeDeadLetters stores n dead letters directly, without sending and failing messages.
func storeDeadLetters(b *testing.B, s *session, ref domain.GroupRef, n int) {
	b.Helper()
	if err := s.store.DeadStore.Ensure(b.Context()); err != nil {
		b.Fatal(err)
	}
	content := payload(fmt.Sprintf("%01000d", 7))
	for done := 0; done < n; {
		batch := make([]*store.Outgoing, min(1000, n-done))
		for i := range batch {
			id := store.MessageID(ref.QueueRef, "", i)
			batch[i] = store.NewOutgoing(&store.Queue{Queue: domain.Queue{Ref: ref.QueueRef}}, domain.Message{Payload: content}, id)
			batch[i].Message.Subject = schema.DeadSubject(schema.GroupGeneration{GroupRef: ref}, uint64(done+i+1))
		}
		results, err := s.store.Publisher.PublishRedriven(b.Context(), batch)
		for _, r := range results {
			if !r.Stored {
				b.Fatalf("%v, %v", r.Err, err)
			}
		}
		done += len(batch)
	}
}
