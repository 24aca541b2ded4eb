package groupstate

import "testing"

// Unsaved operations accumulate while the journal is unavailable. A batch that is dropped meanwhile must not be
// journaled as settled.
func TestUnsettledMessagesAreNotJournaledAsSettled(t *testing.T) {
	for name, forget := range map[string]func(*State){
		"the group moves":     func(s *State) { s.Begin(1, 1) },
		"the batch has ended": func(s *State) { s.Tick(10+keepEnded, "") },
	} {
		s := newPerMessage(t)
		deliver(t, s, firstKnownBatch, 0, 2, 1, 2)
		s.Settle(firstKnownBatch, 1)
		forget(s)
		next := New(true)
		for _, o := range s.Unsaved() {
			next.Apply(o)
		}
		if next.Floor() != s.Floor() {
			t.Errorf("%s: the next home goes on after %d, want %d", name, next.Floor(), s.Floor())
		}
	}
}

func TestSettledMessagesUseNoMemory(t *testing.T) {
	const messages, long = 20_000, 1 << 40
	s := New(false)
	s.SetLimit(1)
	s.Begin(0, 1)
	for seq := uint64(1); seq <= messages; seq++ {
		s.Read(seq, 0, true, 0)
		s.Lease(0, firstKnownBatch+seq, 0, long, s.Next(0, 1))
		switch {
		case seq == 1: // this message stays in flight
		case seq%100 == 0:
			s.Fail(firstKnownBatch+seq, seq, 0, "")
			s.DeadLettered(s.FirstDying(MaxKnown)[0].Seq)
		default:
			s.Settle(firstKnownBatch+seq, seq)
		}
		s.Tick(0, "")
	}
	if len(s.exhausted) > 1 || len(s.timers) > messages/10 {
		t.Errorf("%d dying messages and %d moments are left", len(s.exhausted), len(s.timers))
	}
	if s.Tick(long, ""); s.Out() != 0 {
		t.Error("the first delivery does not end")
	}
}
