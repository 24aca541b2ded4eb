package groupstate

import "testing"

// timedOutOnce returns an SQS group with one attempt, whose messages 1 and 2 were delivered at 0 and have timed out at timeout.
func timedOutOnce(ordered bool, timeout int64) *State {
	l := withOneAttempt(ordered, nil)
	l.Begin(0, 1)
	l.Read(1, 0, true, 0)
	l.Read(2, 0, true, 0)
	l.Lease(0, firstKnownBatch, 0, timeout, l.Next(0, 2))
	l.Tick(timeout, "late")
	return l
}

func withOneAttempt(ordered bool, journal []Op) *State {
	l := New(ordered)
	for _, o := range journal {
		l.Apply(o)
	}
	l.CountEach()
	l.SetLimit(1)
	return l
}

func TestGracePeriodEndsByTime(t *testing.T) {
	for timeout, grace := range map[int64]int64{1000: minGrace, 60_000: 60_000, 10 * maxGrace: maxGrace} {
		l := timedOutOnce(false, timeout)
		for name, l := range map[string]*State{"coordinator": l, "replay": withOneAttempt(false, l.Unsaved()), "snapshot": withOneAttempt(false, l.Snapshot())} {
			end := timeout + grace
			if l.Tick(end-1, ""); len(l.FirstDying(MaxKnown)) > 0 || len(l.Next(end-1, 2)) > 0 || l.Wakes() != end {
				t.Fatalf("%s: before %d, dying %v, waking at %d", name, end, l.FirstDying(MaxKnown), l.Wakes())
			}
			l.Finish(SeqRanges{{1, 1}})
			if l.Tick(end, ""); len(l.FirstDying(MaxKnown)) != 1 || l.FirstDying(MaxKnown)[0] != (Dying{2, 1, "late"}) || l.InGrace() {
				t.Errorf("%s: at %d, dying %v", name, end, l.FirstDying(MaxKnown))
			}
		}
	}
}

func TestPollEndsGracePeriodOfVisibleMessages(t *testing.T) {
	l := timedOutOnce(false, 1000)
	l.Hide(2, 100_000)
	l.EndGrace(2000)
	for name, l := range map[string]*State{"coordinator": l, "replay": withOneAttempt(false, l.Unsaved())} {
		if l.Tick(100_000+minGrace-1, ""); !l.IsDying(1) || l.IsDying(2) {
			t.Errorf("%s: dying %v, want only message 1", name, l.FirstDying(MaxKnown))
		}
		if l.Tick(100_000+minGrace, ""); len(l.FirstDying(MaxKnown)) != 2 {
			t.Errorf("%s: dying %v, want both", name, l.FirstDying(MaxKnown))
		}
	}
}

func TestGracePeriodDelaysNothingElse(t *testing.T) {
	if l := timedOutOnce(true, 1000); len(l.FirstDying(MaxKnown)) != 2 {
		t.Errorf("FIFO: dying %v", l.FirstDying(MaxKnown))
	}
	l := timedOutOnce(false, 1000)
	l.SetLimit(2)
	if l.Lease(0, firstKnownBatch+1, 1000, 9000, l.Next(1000, 2)); l.Out() != 2 {
		t.Fatalf("%d in flight after the limit was raised", l.Out())
	}
	if l.Fail(firstKnownBatch+1, 1, 0, "failed"); !l.IsDying(1) {
		t.Error("a failure that the client reports has a grace period")
	}
}
