package groupstate

import (
	"slices"
	"testing"
)

func TestGiveUpSurvivesReplayAndBlocksKeyUntilDeadLettered(t *testing.T) {
	read := func(s *State) *State {
		s.SetLimit(GiveUpOnly)
		s.Read(1, 7, true, 0)
		s.Read(2, 7, true, 0)
		return s
	}
	const batch = 1 << 40
	s := read(New(true))
	s.Lease(0, batch, 0, 100, s.Next(0, 1))
	s.Fail(batch, 1, 0, "first")
	s.Lease(0, batch+1, 0, 100, s.Next(0, 1))
	s.GiveUp(batch, 1, "the lease has ended")
	s.GiveUp(batch+1, 1, "last")
	lines := map[string]*State{"original": s}
	for name, ops := range map[string][]Op{"journal": s.Unsaved(), "snapshot": s.Snapshot()} {
		replayed := New(true)
		for _, o := range ops {
			replayed.Apply(o)
		}
		lines[name] = read(replayed)
	}
	for name, s := range lines {
		if got, want := s.FirstDying(MaxKnown), []Dying{{Seq: 1, Failures: 2, Reason: "last"}}; !slices.Equal(got, want) || len(s.Next(0, 1)) > 0 {
			t.Errorf("%s: dying %v, next %v", name, got, s.Next(0, 1))
		}
		if s.DeadLettered(1); len(s.FirstDying(MaxKnown)) > 0 || !slices.Equal(s.Next(0, 1), []uint64{2}) {
			t.Errorf("%s: after the dead letter: dying %v, next %v", name, s.FirstDying(MaxKnown), s.Next(0, 1))
		}
	}
}
