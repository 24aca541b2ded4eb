package jsclient

import (
	"slices"
	"testing"
)

func TestAScanEndsWhereTheLeadersMessagesEnd(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 10, 4)
	var seqs []uint64
	for from := uint64(1); ; from = seqs[len(seqs)-1] + 1 {
		asked := 0
		a.Present = func(string) string { // a replica is asked first, then the leader
			asked++
			return []string{"whole", "behind"}[asked%2]
		}
		got, err := a.ScanToEnd(t.Context(), "whole", "q.*.a", from, 100, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if len(got) == 0 {
			break
		}
		for _, m := range got {
			seqs = append(seqs, m.Seq)
		}
	}
	if want := []uint64{1, 3, 5, 7, 9}; !slices.Equal(seqs, want) {
		t.Errorf("read %v, want %v", seqs, want)
	}
}
