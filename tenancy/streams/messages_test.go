package streams

import (
	"testing"
)

// Whichever of the first questions a former leader answers, that lacks the message.
func TestAStoredMessageIsNotGoneBecauseAFormerLeaderSaysSo(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 10, 4)
	for _, seq := range []uint64{5, 10} {
		for former := range 1 << 4 { // a bit for each question
			left := former
			a.Present = func(string) string {
				defer func() { left >>= 1 }()
				return []string{"whole", "behind"}[left&1]
			}
			if m, err := a.GetStored(t.Context(), "whole", seq); err != nil || m.Seq != seq {
				t.Errorf("message %d, former leader %04b: got %d, %v", seq, former, m.Seq, err)
			}
		}
	}
}

func TestAStoredMessageIsGoneWhereverItWasRemoved(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 10, 4)
	for _, removed := range [][]uint64{{1}, {5}, {10}, {2, 3, 4, 6, 7, 8, 9}} {
		if err := a.Remove(t.Context(), "whole", removed); err != nil {
			t.Fatal(err)
		}
		for _, seq := range removed {
			if m, err := a.GetStored(t.Context(), "whole", seq); Code(err) != CodeNoMessage {
				t.Errorf("message %d: got %d, %v", seq, m.Seq, err)
			}
		}
	}
}
