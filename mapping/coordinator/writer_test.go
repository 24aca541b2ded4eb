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
			c := a.CoordinatorOf(a.q.Ref.Queue)
			stored := make(chan error, 1)
			c.mu.Lock()
			buf, now := c.group(a.group).buffer(domain.Live), time.Now()
			for first := uint64(1); first < out; first += 2 {
				buf.Read(first, 0, true, 0)
				buf.Read(first+1, 0, true, 0)
				buf.Lease(0, 1<<40+first, now.UnixMilli(), now.Add(time.Hour).UnixMilli(), []uint64{first, first + 1})
			}
			c.recordChange(buf)
			c.whenJournaled(func(err error) { stored <- err })
			c.mu.Unlock()
			if err := <-stored; err != nil {
				t.Fatal(err)
			}
			if snapshot {
				a.end()
			}
			b.takeOver(t)
			p, err := Call(t.Context(), b.Manager, b.q, MethodProgress, ProgressRequest{Group: b.group, Kind: domain.Live})
			if err != nil || p.Out != out {
				t.Errorf("the successor knows of %d in-flight messages, want %d: %v", p.Out, out, err)
			}
		})
	}
}
