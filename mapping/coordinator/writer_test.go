package coordinator

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

// State that exceeds one page reaches the successor intact, as changes and as a snapshot.
func TestSuccessorKnowsAllInFlightMessages(t *testing.T) {
	t.Parallel()
	const out = 20_000
	for name, snapshot := range map[string]bool{"changes": false, "snapshot": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
			a.consume(t, 1, 0)
			h := a.CoordinatorOf(a.q.Ref.Queue)
			stored := make(chan error, 1)
			h.mu.Lock()
			v, now := h.group(a.group).buffer(domain.Live), time.Now()
			for first := uint64(1); first < out; first += 2 {
				v.Read(first, 0, true, 0)
				v.Read(first+1, 0, true, 0)
				v.Lease(0, 1<<40+first, now.UnixMilli(), now.Add(time.Hour).UnixMilli(), []uint64{first, first + 1})
			}
			h.recordChange(v)
			h.whenJournaled(func(err error) { stored <- err })
			h.mu.Unlock()
			if err := <-stored; err != nil {
				t.Fatal(err)
			}
			if snapshot {
				a.end()
			}
			b.takeOver(t)
			l, err := Call(t.Context(), b.Manager, b.q, MethodProgress, ProgressRequest{Group: b.group, Kind: domain.Live})
			if err != nil || l.Out != out {
				t.Errorf("the successor knows of %d in-flight messages, want %d: %v", l.Out, out, err)
			}
		})
	}
}
