package groupstate

import "testing"

// timedOutOnce returns an SQS group with one attempt, whose messages 1 and 2 were delivered at 0 and have timed out at timeout.
func timedOutOnce(ordered bool, timeout int64) *State {
	s := withOneAttempt(ordered, nil)
	s.Begin(0, 1)
	s.Read(1, 0, true, 0)
	s.Read(2, 0, true, 0)
	s.Lease(0, firstKnownBatch, 0, timeout, s.Next(0, 2))
	s.Tick(timeout, "late")
	return s
}

func withOneAttempt(ordered bool, journal []Op) *State {
	s := New(ordered)
	for _, o := range journal {
		s.Apply(o)
	}
	s.CountEach()
	s.SetLimit(1)
	return s
}

func TestGracePeriodEndsByTime(t *testing.T) {
	for timeout, grace := range map[int64]int64{1000: minGrace, 60_000: 60_000, 10 * maxGrace: maxGrace} {
		s := timedOutOnce(false, timeout)
		for name, s := range map[string]*State{"coordinator": s, "replay": withOneAttempt(false, s.Unsaved()), "snapshot": withOneAttempt(false, s.Snapshot())} {
			end := timeout + grace
			if s.Tick(end-1, ""); len(s.FirstDying(MaxKnown)) > 0 || len(s.Next(end-1, 2)) > 0 || s.Wakes() != end {
				t.Fatalf("%s: before %d, dying %v, waking at %d", name, end, s.FirstDying(MaxKnown), s.Wakes())
			}
			s.Finish(SeqRanges{{1, 1}})
			if s.Tick(end, ""); len(s.FirstDying(MaxKnown)) != 1 || s.FirstDying(MaxKnown)[0] != (Dying{2, 1, "late"}) || s.InGrace() {
				t.Errorf("%s: at %d, dying %v", name, end, s.FirstDying(MaxKnown))
			}
		}
	}
}

func TestPollEndsGracePeriodOfVisibleMessages(t *testing.T) {
	s := timedOutOnce(false, 1000)
	s.Hide(2, 100_000)
	s.EndGrace(2000)
	for name, s := range map[string]*State{"coordinator": s, "replay": withOneAttempt(false, s.Unsaved())} {
		if s.Tick(100_000+minGrace-1, ""); !s.IsDying(1) || s.IsDying(2) {
			t.Errorf("%s: dying %v, want only message 1", name, s.FirstDying(MaxKnown))
		}
		if s.Tick(100_000+minGrace, ""); len(s.FirstDying(MaxKnown)) != 2 {
			t.Errorf("%s: dying %v, want both", name, s.FirstDying(MaxKnown))
		}
	}
}

func TestGracePeriodDelaysNothingElse(t *testing.T) {
	if s := timedOutOnce(true, 1000); len(s.FirstDying(MaxKnown)) != 2 {
		t.Errorf("FIFO: dying %v", s.FirstDying(MaxKnown))
	}
	s := timedOutOnce(false, 1000)
	s.SetLimit(2)
	if s.Lease(0, firstKnownBatch+1, 1000, 9000, s.Next(1000, 2)); s.Out() != 2 {
		t.Fatalf("%d in flight after the limit was raised", s.Out())
	}
	if s.Fail(firstKnownBatch+1, 1, 0, "failed"); !s.IsDying(1) {
		t.Error("a failure that the client reports has a grace period")
	}
}
