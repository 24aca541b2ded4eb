package groupstate

import (
	"reflect"
	"testing"
)

func TestASnapshotMergesEqualStates(t *testing.T) {
	s := New(false)
	for i, state := range []Op{
		{Count: 1, Reason: "a"}, {Count: 1, Reason: "a"}, {Count: 1, Reason: "b"}, {Count: 2, Reason: "b"}, {Count: 2, Reason: "b", From: 9},
		{Count: 2, Reason: "b", From: 9, Keys: []uint64{7}}, {Count: 2, Reason: "b", From: 9, Keys: []uint64{8}},
	} {
		state.Do, state.Seqs = opMessageState, []uint64{uint64(i + 1)}
		s.Apply(state)
	}
	var merged [][]uint64
	restored := New(false)
	for _, o := range s.Snapshot() {
		if restored.Apply(o); o.Do == opMessageState {
			merged = append(merged, o.Seqs)
		}
	}
	if want := [][]uint64{{1, 2}, {3}, {4}, {5}, {6, 7}}; !reflect.DeepEqual(merged, want) {
		t.Errorf("the operations hold %v, want %v", merged, want)
	}
	for seq, m := range s.tracked {
		if got := restored.tracked[seq].state(); !reflect.DeepEqual(got, m.state()) {
			t.Errorf("message %d is restored as %+v, want %+v", seq, got, m.state())
		}
	}
}
