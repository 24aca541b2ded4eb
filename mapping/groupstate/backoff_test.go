package groupstate

import (
	"slices"
	"testing"
)

// backingOff returns a Line with messages 1 to 3 of one key. A timeout delays a message by 100 ms for each of its
// failures.
func backingOff(ordered, each bool) *State {
	s := New(ordered)
	if each {
		s.CountEach()
	}
	s.SetBackoff(func(failures int) int64 { return 100 * int64(failures) })
	s.Begin(0, 1)
	for seq := range uint64(3) {
		s.Read(seq+1, 7, true, 0)
	}
	return s
}

// wantDue checks which messages are deliverable at time now, both in s and in copies that are rebuilt from its journal
// and its snapshot without a backoff function.
func wantDue(t *testing.T, s *State, now int64, want ...uint64) {
	t.Helper()
	lines := map[string]*State{"coordinator": s}
	for name, ops := range map[string][]Op{"journal": s.ops, "snapshot": s.Snapshot()} {
		next := New(s.ordered)
		if s.perMessage {
			next.CountEach()
		}
		for _, o := range ops {
			next.Apply(o)
		}
		for seq := range uint64(3) {
			next.Read(seq+1, 7, true, 0)
		}
		lines[name] = next
	}
	for name, s := range lines {
		if got := slices.Sorted(slices.Values(s.Next(now, 9))); !slices.Equal(got, want) {
			t.Errorf("%s: %v are deliverable at %d, want %v", name, got, now, want)
		}
	}
}

func TestTimeoutsBackOff(t *testing.T) {
	const a, b = firstKnownBatch, firstKnownBatch + 1
	for name, c := range map[string]struct {
		ordered, each bool
		play          func(*testing.T, *State)
	}{
		"each message by its own failures": {play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 1, 1)
			s.Fail(a, 1, 0, "")
			deliver(t, s, b, 0, 2, 1, 2)
			s.DeliveryConfirmed(b, "")
			s.Tick(10, "")
			wantDue(t, s, 109, 3)
			wantDue(t, s, 110, 2, 3)
			wantDue(t, s, 209, 2, 3)
			wantDue(t, s, 210, 1, 2, 3)
		}},
		"before the batch is known to have reached its client": {play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 1, 1)
			s.Tick(10, "")
			s.DeliveryConfirmed(a, "")
			wantDue(t, s, 109, 2, 3)
			wantDue(t, s, 110, 1, 2, 3)
		}},
		"an extension is no delay": {play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 1, 1)
			s.Extend(a, 1, 50)
			s.Tick(50, "")
			wantDue(t, s, 149, 2, 3)
			wantDue(t, s, 150, 1, 2, 3)
		}},
		"an SQS visibility timeout replaces the backoff": {each: true, play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 2, 1, 2)
			s.Extend(a, 1, 10)
			s.Tick(10, "")
			wantDue(t, s, 10, 1, 3)
			wantDue(t, s, 110, 1, 2, 3)
		}},
		"a delayed head blocks its key": {ordered: true, play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 2, 1, 2)
			s.DeliveryConfirmed(a, "")
			s.Tick(10, "")
			wantDue(t, s, 109)
			wantDue(t, s, 110, 1, 2, 3)
		}},
		"a delayed head blocks its SQS message group": {ordered: true, each: true, play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 2, 1, 2)
			s.Extend(a, 2, 10)
			s.Tick(10, "")
			wantDue(t, s, 109)
			wantDue(t, s, 110, 1, 2, 3)
		}},
		"the last failure is not delayed": {each: true, play: func(t *testing.T, s *State) {
			s.SetLimit(1)
			deliver(t, s, a, 0, 1, 1)
			s.Tick(10, "")
			if s.EndGrace(10); !s.IsDying(1) {
				t.Error("the message is not dead-lettered")
			}
		}},
		"a returned batch is not delayed": {play: func(t *testing.T, s *State) {
			deliver(t, s, a, 0, 2, 1, 2)
			s.ReturnBatch(a)
			wantDue(t, s, 0, 1, 2, 3)
		}},
	} {
		t.Run(name, func(t *testing.T) { c.play(t, backingOff(c.ordered, c.each)) })
	}
}

func TestPacedSurvivesReplayAndSeek(t *testing.T) {
	s := backingOff(false, false)
	s.Unsaved()
	deliver(t, s, firstKnownBatch, 40, 1, 1)
	s.RecordPaced(40)
	s.Settle(firstKnownBatch, 1) // the journal omits a lease that is already settled
	s.Begin(1, 1)
	for name, ops := range map[string][]Op{"journal": s.Unsaved(), "snapshot": s.Snapshot()} {
		next := New(false)
		for _, o := range ops {
			next.Apply(o)
		}
		if next.Paced() != 40 {
			t.Errorf("%s: paced at %d, want 40", name, next.Paced())
		}
	}
}
