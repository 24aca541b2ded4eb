package groupstate

import "testing"

func TestTheTimeoutOfALentBatchIsNoFailure(t *testing.T) {
	const id = firstKnownBatch
	s := newPerMessage(t)
	s.Lend(id, 100, 200, s.Next(100, 2))
	for source, ops := range map[string][]Op{"snapshot": s.Snapshot(), "journal": s.Unsaved()} {
		state := New(true)
		for _, o := range ops {
			state.Apply(o)
		}
		state.DeliveryConfirmed(id, "")
		state.Tick(200, "timeout")
		if state.Out() != 0 || state.tracked[1].failures != 0 {
			t.Errorf("from the %s: %d in flight, %d failures", source, state.Out(), state.tracked[1].failures)
		}
	}
}
