package groupstate

import (
	"slices"
	"testing"
)

// backingOff returns a Line with messages 1 to 3 of one key. A timeout delays a message by 100 ms for each of its
// failures.
func backingOff(ordered, each bool) *State {
	l := New(ordered)
	if each {
		l.CountEach()
	}
	l.SetBackoff(func(failures int) int64 { return 100 * int64(failures) })
	l.Begin(0, 1)
	for seq := range uint64(3) {
		l.Read(seq+1, 7, true, 0)
	}
	return l
}

// wantDue checks which messages are deliverable at time now, both in l and in copies that are rebuilt from its journal
// and its snapshot without a backoff function.
func wantDue(t *testing.T, l *State, now int64, want ...uint64) {
	t.Helper()
	lines := map[string]*State{"coordinator": l}
	for name, ops := range map[string][]Op{"journal": l.ops, "snapshot": l.Snapshot()} {
		next := New(l.ordered)
		if l.perMessage {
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
	for name, l := range lines {
		if got := slices.Sorted(slices.Values(l.Next(now, 9))); !slices.Equal(got, want) {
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
		"each message by its own failures": {play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 1, 1)
			l.Fail(a, 1, 0, "")
			deliver(t, l, b, 0, 2, 1, 2)
			l.DeliveryConfirmed(b, "")
			l.Tick(10, "")
			wantDue(t, l, 109, 3)
			wantDue(t, l, 110, 2, 3)
			wantDue(t, l, 209, 2, 3)
			wantDue(t, l, 210, 1, 2, 3)
		}},
		"before the batch is known to have reached its client": {play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 1, 1)
			l.Tick(10, "")
			l.DeliveryConfirmed(a, "")
			wantDue(t, l, 109, 2, 3)
			wantDue(t, l, 110, 1, 2, 3)
		}},
		"an extension is no delay": {play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 1, 1)
			l.Extend(a, 1, 50)
			l.Tick(50, "")
			wantDue(t, l, 149, 2, 3)
			wantDue(t, l, 150, 1, 2, 3)
		}},
		"an SQS visibility timeout replaces the backoff": {each: true, play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 2, 1, 2)
			l.Extend(a, 1, 10)
			l.Tick(10, "")
			wantDue(t, l, 10, 1, 3)
			wantDue(t, l, 110, 1, 2, 3)
		}},
		"a delayed head blocks its key": {ordered: true, play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 2, 1, 2)
			l.DeliveryConfirmed(a, "")
			l.Tick(10, "")
			wantDue(t, l, 109)
			wantDue(t, l, 110, 1, 2, 3)
		}},
		"a delayed head blocks its SQS message group": {ordered: true, each: true, play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 2, 1, 2)
			l.Extend(a, 2, 10)
			l.Tick(10, "")
			wantDue(t, l, 109)
			wantDue(t, l, 110, 1, 2, 3)
		}},
		"the last failure is not delayed": {each: true, play: func(t *testing.T, l *State) {
			l.SetLimit(1)
			deliver(t, l, a, 0, 1, 1)
			l.Tick(10, "")
			if l.EndGrace(10); !l.IsDying(1) {
				t.Error("the message is not dead-lettered")
			}
		}},
		"a returned batch is not delayed": {play: func(t *testing.T, l *State) {
			deliver(t, l, a, 0, 2, 1, 2)
			l.ReturnBatch(a)
			wantDue(t, l, 0, 1, 2, 3)
		}},
	} {
		t.Run(name, func(t *testing.T) { c.play(t, backingOff(c.ordered, c.each)) })
	}
}

func TestPacedSurvivesReplayAndSeek(t *testing.T) {
	l := backingOff(false, false)
	l.Unsaved()
	deliver(t, l, firstKnownBatch, 40, 1, 1)
	l.RecordPaced(40)
	l.Settle(firstKnownBatch, 1) // the journal omits a lease that is already settled
	l.Begin(1, 1)
	for name, ops := range map[string][]Op{"journal": l.Unsaved(), "snapshot": l.Snapshot()} {
		next := New(false)
		for _, o := range ops {
			next.Apply(o)
		}
		if next.Paced() != 40 {
			t.Errorf("%s: paced at %d, want 40", name, next.Paced())
		}
	}
}
