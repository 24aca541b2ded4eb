package groupstate

import "testing"

// A lease of one FIFO key that is stored as several batches behaves like one batch, even after a journal replay.
func TestLeaseInParts(t *testing.T) {
	const id, size, settled, until = 1 << 40, 100, 20, 1000
	for name, c := range map[string]struct {
		end      func(*State)
		failures int // expected failure count of the first unsettled message
	}{
		"timeout":            {func(s *State) { s.DeliveryConfirmed(id, "late"); s.Tick(until, "late") }, 1},
		"late confirmation":  {func(s *State) { s.Tick(until, "late"); s.DeliveryConfirmed(id, "late") }, 1},
		"cancellation":       {func(s *State) { s.ReturnBatch(id) }, 0},
		"return by the last": {func(s *State) { s.ReturnAll(id, size) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			original, replayed := New(true), New(true)
			original.Begin(0, 1)
			for seq := range uint64(size) {
				original.Read(seq+1, 7, true, 0)
			}
			original.Lease(0, id, 1, until, original.Next(1, size))
			if all, _ := original.Leased(id); len(all) != size {
				t.Fatalf("leased %d messages", len(all))
			}
			for seq := range uint64(settled) {
				original.Settle(id, seq+1)
			}
			for _, o := range original.Unsaved() {
				replayed.Apply(o)
			}
			for seq := replayed.ReadFrom(); seq <= size; seq++ {
				replayed.Read(seq, 7, true, 0)
			}
			for _, s := range []*State{original, replayed} {
				for seq := uint64(1); seq <= size; seq++ {
					if s.First(id, seq) != (seq == settled+1) || (s.Fate(id, seq) == Held) != (seq > settled) {
						t.Fatalf("message %d: first %t, fate %v", seq, s.First(id, seq), s.Fate(id, seq))
					}
				}
				c.end(s)
				next, failures := s.Next(until, size), 0
				for _, seq := range next {
					failures += s.FailuresOf(seq)
				}
				if !s.Knows(id) || len(next) != size-settled || failures != c.failures || s.FailuresOf(settled+1) != c.failures {
					t.Errorf("redelivers %v with %d failures, want %d", next, failures, c.failures)
				}
			}
		})
	}
}
