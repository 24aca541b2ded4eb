package home

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/line"
	"dms/tenancy/streams"
)

// claimed returns the journal of the queue for one more home.
func (s testNode) claimed(t *testing.T) *journal {
	t.Helper()
	if err := s.GroupsStore.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	j := newHome(s.Homes, s.q).journal
	last, seq, err := s.latestPage(t.Context(), s.q.Ref.Queue)
	if err == nil {
		err = j.claim(t.Context(), s.q.Ref.Queue, last, seq)
	}
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestPagesThatAReplicaLacksAreReadFromTheLeader(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	var damaged atomic.Bool
	a.Host.Damaged = func() { damaged.Store(true) }
	ctx, j := t.Context(), a.claimed(t)
	half := line.Op{Do: "past", Reason: strings.Repeat("x", maxPage/2)}
	for _, snapshot := range []bool{true, false} {
		if err := j.write(ctx, a.q.Ref.Queue, map[string][]line.Op{"a": {half, half}}, page{Snapshot: snapshot}); err != nil {
			t.Fatal(err)
		}
	}
	j = a.claimed(t)
	want, err := j.readAll(ctx)
	if err != nil || len(want) != 5 {
		t.Fatalf("%d pages, want two of a snapshot, two more and the claim: %v", len(want), err)
	}
	var stored []streams.Message
	for seq := j.from; seq <= j.last; seq++ {
		m, err := a.Get(ctx, layout.GroupsStream, seq)
		if err != nil {
			t.Fatal(err)
		}
		stored = append(stored, m)
	}
	for has := range 1 << len(stored) { // a bit for each page, the first one lowest
		damaged.Store(false)
		got, err := j.readThrough(ctx, func(from uint64) ([]streams.Message, error) {
			return slices.DeleteFunc(slices.Clone(stored), func(m streams.Message) bool { return m.Seq < from || has>>(m.Seq-j.from)&1 == 0 }), nil
		})
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("with a replica that has pages %05b, %d are read: %v", has, len(got), err)
		}
		if onlyBehind := has&(has+1) == 0; damaged.Load() == onlyBehind {
			t.Errorf("a replica that has pages %05b is taken for damaged: %t", has, damaged.Load())
		}
	}
}

func TestAHomeThatIsReplacedWhileItReadsWaitsForNoPages(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	first, second := a.claimed(t), b.claimed(t)
	if err := second.write(t.Context(), b.q.Ref.Queue, nil, page{Snapshot: true}); err != nil {
		t.Fatal(err)
	}
	var err error
	enginetest.Wait(t, func() string {
		if _, err = first.takeOver(t.Context(), false); err == nil {
			return "the replica does not have the snapshot"
		}
		return ""
	})
	if !errors.Is(err, errReplaced) {
		t.Errorf("it ends with %v", err)
	}
}
