//go:build soak

package mapping

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

// TestCancelAmongAMillion reports the time of a cancellation, the heap of the three replicas, and how late a short delay ends.
func TestCancelAmongAMillion(t *testing.T) {
	for name, spread := range map[string]time.Duration{"one instant": 1, "a month": month} {
		t.Run(name, func(t *testing.T) {
			const messages = 1_000_000
			p := projectWithQuota(t, 1<<30)
			b := newBroker(t, p, 0, 1)
			queue, group := newQueue(t, b, p, domain.NewQueue{})
			heap := func() int64 {
				var m runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&m)
				return int64(m.HeapAlloc)
			}
			before, first := heap(), time.Now().Add(month)
			var ids []domain.MessageID
			for range messages / domain.MaxBulkSend {
				batch := make([]domain.Message, domain.MaxBulkSend)
				for i := range batch {
					batch[i] = domain.Message{Payload: payload("remind customer 1234567"), Delay: month, At: first.Add(rand.N(spread))}
				}
				sent, err := b.Send(t.Context(), queue, domain.Send{Messages: batch})
				if err != nil {
					t.Fatal(err)
				}
				ids = append(ids, sent[rand.N(len(sent))].ID)
			}
			time.Sleep(140 * time.Second) // until deduplication IDs and JetStream's caches have expired
			s, _ := (&fixture{b: b, p: p, queue: queue}).opened(t)
			info, err := s.store.Account.Info(t.Context(), schema.DelayStream, nil)
			if err != nil || info.State.Msgs != messages || info.State.NumSubjects > messages/40 {
				t.Fatalf("the delay stream has %+v, %v", info.State, err)
			}
			t.Logf("%d subjects, %d MiB stored, %d KiB of heap", info.State.NumSubjects, info.State.Bytes>>20, (heap()-before)>>10)

			var took []time.Duration
			used := cpuTime()
			for _, i := range rand.Perm(len(ids))[:100] {
				began := time.Now()
				if err := b.CancelMessage(t.Context(), queue, ids[i]); err != nil {
					t.Fatal(err)
				}
				took = append(took, time.Since(began))
			}
			cold := took[0]
			slices.Sort(took)
			t.Logf("a cancellation takes %v at first, %v at the median, %v at p90, and at most %v, with %v of CPU", cold, took[50], took[90], took[99], (cpuTime()-used)/100)

			due := time.Now().Add(2 * time.Second)
			sendOne(t, b, queue, "", domain.Message{Payload: payload("soon"), Delay: 2 * time.Second})
			if len(receive(t, b, group, live(1, time.Minute))) != 1 {
				t.Fatal("a short delay does not end")
			}
			t.Logf("a short delay ends %v late", time.Since(due))
		})
	}
}
