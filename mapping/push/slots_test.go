package push

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

// takeAll acquires slots until the next one would have to wait.
func takeAll(s *Slots, project, group *Share, bytes int64, probe bool) (all []*Slot) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for {
		slot := s.Acquire(ended, project, group, bytes, probe)
		if slot == nil {
			return all
		}
		all = append(all, slot)
	}
}

func TestHoldersLeaveRoomForNewcomers(t *testing.T) {
	for name, c := range map[string]struct {
		limits             Limits
		bytes              int64
		probe, ownProjects bool
		want               []int
	}{
		"requests of groups":   {limits: NodeLimits, want: []int{128, 64, 32}},
		"bytes of groups":      {limits: NodeLimits, bytes: 1 << 20, want: []int{16, 8, 4}},
		"probes":               {limits: NodeLimits, probe: true, want: []int{32, 0}},
		"requests of projects": {limits: Limits{Node: Load{64, 1}, Project: Load{256, 1}}, ownProjects: true, want: []int{32, 16, 8}},
		"bytes of projects":    {limits: Limits{Node: Load{999, 64}, Project: Load{999, 256}}, bytes: 2, ownProjects: true, want: []int{16, 8, 4}},
	} {
		s, project := NewSlots(c.limits), new(Share)
		var got []int
		var held []*Slot
		for range c.want {
			if c.ownProjects {
				project = new(Share)
			}
			more := takeAll(s, project, new(Share), c.bytes, c.probe)
			got, held = append(got, len(more)), append(held, more...)
		}
		if !slices.Equal(got, c.want) || len(takeAll(s, project, new(Share), c.bytes, false)) == 0 != c.ownProjects {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		before := s.InFlight()
		for _, slot := range held {
			slot.Release()
		}
		if freed := before - s.InFlight(); freed != int64(len(held)) || s.waiting.Len() != 0 {
			t.Errorf("%s: %d of %d slots were freed, and %d projects wait", name, freed, len(held), s.waiting.Len())
		}
	}
}

func TestWaitersAreServedInOrderUnlessIneligible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, project, stalled := NewSlots(Limits{Node: Load{99, 99}, Project: Load{4, 8}, Probes: 1}), new(Share), new(Share)
		granted := make(chan string, 4)
		wait := func(name string, group *Share) {
			go func() {
				if s.Acquire(t.Context(), project, group, 0, false) != nil {
					granted <- name
				}
			}()
			synctest.Wait()
		}
		want := func(names ...string) {
			t.Helper()
			var got []string
			for synctest.Wait(); len(granted) > 0; {
				got = append(got, <-granted)
			}
			if !slices.Equal(got, names) {
				t.Fatalf("granted %q, want %q", got, names)
			}
		}
		held := takeAll(s, project, stalled, 0, false)
		large := s.Acquire(t.Context(), project, new(Share), 8, false)
		wait("stalled", stalled)
		wait("first", new(Share))
		wait("second", new(Share))
		want()
		large.Resize(1)
		want("first")
		large.Release()
		want("second")
		held[0].Release()
		want()
		held[1].Release()
		want("stalled")
	})
}
