package mapping

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
)

// Bursts of different sizes follow each other closely, so that each meets the reservation of another.
func TestASuccessorWouldCountEveryRunningPushRequest(t *testing.T) {
	const limit = 8
	ps := newPushing(t)
	source := ps.queue("source", domain.Normal)
	s, q := ps.open(source)
	type burst struct {
		running atomic.Int64
		checked sync.WaitGroup
	}
	var current atomic.Pointer[burst]
	h := newHook(t, func(r hookRequest) int {
		b := current.Load()
		running := int(b.running.Add(1))
		journal, err := s.coordinators.ReadOfflineState(r.Context(), q, nil)
		if err != nil {
			t.Error(err)
		} else if got := journal.SummariesOf(coordinator.Retained{First: 1})[0].Live; got.Out < running {
			t.Errorf("%d requests ran while the journal had %+v", running, got)
		}
		b.checked.Done()
		b.checked.Wait()
		return http.StatusOK
	})
	ps.group(source, "g", h.targetOf(limit, domain.HTTPTarget{Timeout: time.Minute}))
	random := rand.New(rand.NewPCG(1, 1))
	for range 50 {
		size, b := 1+random.IntN(limit), new(burst)
		b.checked.Add(size)
		current.Store(b)
		send(t, ps.b, source, series("m", size)...)
		b.checked.Wait()
	}
}

// A coordinator writes at least every 100 ms, so on a slow machine each message may need a write. The test therefore needs only one
// burst in which requests share their leases' place in the journal.
func TestPushUnderMaxInFlightNeedsNoWriteForEachMessage(t *testing.T) {
	const messages = 100
	ps := newPushing(t)
	h, source := newHook(t, nil), ps.queue("source", domain.Normal)
	g := ps.group(source, "g", h.targetOf(1, domain.HTTPTarget{}))
	s, _ := ps.open(source)
	writes := func() uint64 {
		info, err := s.store.Account.Info(t.Context(), schema.GroupsStream, nil)
		if err != nil {
			t.Fatal(err)
		}
		return info.State.LastSeq
	}
	var counts []uint64
	for round := 1; round <= 20; round++ {
		ps.pause(g, true)
		for chunk := range slices.Chunk(series("", messages), domain.MaxBatch) {
			send(t, ps.b, source, chunk...)
		}
		before := writes()
		ps.pause(g, false)
		h.await(round * messages)
		if counts = append(counts, writes()-before); slices.Min(counts) < messages*3/4 {
			return
		}
	}
	t.Errorf("bursts of %d messages took %v writes", messages, counts)
}
