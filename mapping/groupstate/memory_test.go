package groupstate

import "testing"

// Unsaved operations accumulate while the journal is unavailable. A batch that is dropped meanwhile must not be
// journaled as settled.
func TestUnsettledMessagesAreNotJournaledAsSettled(t *testing.T) {
	for name, forget := range map[string]func(*State){
		"the group moves":     func(l *State) { l.Begin(1, 1) },
		"the batch has ended": func(l *State) { l.Tick(10+keepEnded, "") },
	} {
		l := newPerMessage(t)
		deliver(t, l, firstKnownBatch, 0, 2, 1, 2)
		l.Settle(firstKnownBatch, 1)
		forget(l)
		next := New(true)
		for _, o := range l.Unsaved() {
			next.Apply(o)
		}
		if next.Floor() != l.Floor() {
			t.Errorf("%s: the next home goes on after %d, want %d", name, next.Floor(), l.Floor())
		}
	}
}

func TestSettledMessagesUseNoMemory(t *testing.T) {
	const messages, long = 20_000, 1 << 40
	l := New(false)
	l.SetLimit(1)
	l.Begin(0, 1)
	for seq := uint64(1); seq <= messages; seq++ {
		l.Read(seq, 0, true, 0)
		l.Lease(0, firstKnownBatch+seq, 0, long, l.Next(0, 1))
		switch {
		case seq == 1: // this message stays in flight
		case seq%100 == 0:
			l.Fail(firstKnownBatch+seq, seq, 0, "")
			l.DeadLettered(l.FirstDying(MaxKnown)[0].Seq)
		default:
			l.Settle(firstKnownBatch+seq, seq)
		}
		l.Tick(0, "")
	}
	if len(l.exhausted) > 1 || len(l.timers) > messages/10 {
		t.Errorf("%d dying messages and %d moments are left", len(l.exhausted), len(l.timers))
	}
	if l.Tick(long, ""); l.Out() != 0 {
		t.Error("the first delivery does not end")
	}
}
