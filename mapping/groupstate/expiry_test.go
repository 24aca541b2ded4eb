package groupstate

import (
	"slices"
	"testing"
)

func TestGiveUpSurvivesReplayAndBlocksKeyUntilDeadLettered(t *testing.T) {
	read := func(l *State) *State {
		l.SetLimit(GiveUpOnly)
		l.Read(1, 7, true, 0)
		l.Read(2, 7, true, 0)
		return l
	}
	const batch = 1 << 40
	l := read(New(true))
	l.Lease(0, batch, 0, 100, l.Next(0, 1))
	l.Fail(batch, 1, 0, "first")
	l.Lease(0, batch+1, 0, 100, l.Next(0, 1))
	l.GiveUp(batch, 1, "the lease has ended")
	l.GiveUp(batch+1, 1, "last")
	lines := map[string]*State{"original": l}
	for name, ops := range map[string][]Op{"journal": l.Unsaved(), "snapshot": l.Snapshot()} {
		replayed := New(true)
		for _, o := range ops {
			replayed.Apply(o)
		}
		lines[name] = read(replayed)
	}
	for name, l := range lines {
		if got, want := l.FirstDying(MaxKnown), []Dying{{Seq: 1, Failures: 2, Reason: "last"}}; !slices.Equal(got, want) || len(l.Next(0, 1)) > 0 {
			t.Errorf("%s: dying %v, next %v", name, got, l.Next(0, 1))
		}
		if l.DeadLettered(1); len(l.FirstDying(MaxKnown)) > 0 || !slices.Equal(l.Next(0, 1), []uint64{2}) {
			t.Errorf("%s: after the dead letter: dying %v, next %v", name, l.FirstDying(MaxKnown), l.Next(0, 1))
		}
	}
}
