package groupstate_test

import (
	"runtime"
	"slices"
	"testing"

	"dms/mapping/groupstate"
)

// shed evicts messages, and checks that l still accounts for every message that it has read.
func shed(t *testing.T, l *groupstate.State, keep int) {
	t.Helper()
	count := func() [2]uint64 {
		known, _ := l.KnownFrom(0)
		return [2]uint64{uint64(known + l.ShedFrom(0)), l.Scanned()}
	}
	before, snapshot := count(), l.Snapshot()
	l.Shed(keep)
	if l.Compact(); count() != before || len(l.Snapshot()) != len(snapshot) {
		t.Fatalf("shedding changes the count and the scanned position from %v to %v, or the snapshot", before, count())
	}
}

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The test measures the heap of the process, so it is not parallel.
func TestTheFootprintFollowsTheHeap(t *testing.T) {
	const n = 50_000
	for name, c := range map[string]struct {
		ordered, lease bool
		keys           uint64
	}{
		"one key": {false, false, 1}, "a key each": {false, false, n}, "FIFO, a key each": {true, false, n}, "in flight": {false, true, 1},
	} {
		base, l := liveHeap(), groupstate.New(c.ordered)
		l.Begin(0, 1)
		for seq := uint64(1); seq <= n; seq++ {
			if l.Read(seq, seq%c.keys, true, 0); c.lease {
				l.Lease(0, 1<<40+seq, 1, 2, l.Next(1, 1))
				l.Unsaved()
			}
		}
		if got, heap := l.Footprint(), liveHeap()-base; got < heap*3/4 || got > heap*3/2 {
			t.Errorf("%s: the footprint is %d bytes, and the heap has grown by %d", name, got, heap)
		}
		if l.Shed(100) == c.lease {
			t.Errorf("%s: shed is %v", name, c.lease)
		}
		if l.Compact(); !c.lease && max(l.Footprint(), liveHeap()-base) > 200<<10 {
			t.Errorf("%s: after shedding, the footprint is %d bytes, and the heap %d", name, l.Footprint(), liveHeap()-base)
		}
		runtime.KeepAlive(l)
	}
}

// A new coordinator with less capacity than the previous one must still read up to the failed messages in the journal.
func TestReplayedFailuresDoNotUseUpCapacity(t *testing.T) {
	const n = 50
	old := groupstate.New(true)
	old.Begin(0, 1)
	for seq := uint64(1); seq <= n; seq++ {
		old.Read(seq, seq, true, 0)
		old.Lease(0, 1<<40+seq, 1, 100, []uint64{seq})
		old.Fail(1<<40+seq, seq, 0, "")
	}
	l := groupstate.New(true)
	for _, o := range old.Snapshot() {
		l.Apply(o)
	}
	l.SetCapacity(5)
	var got []uint64
	for range n {
		for seq := l.ReadFrom(); seq <= n && !l.Full(); seq = l.ReadFrom() {
			l.Read(seq, seq, true, 0)
		}
		for _, seq := range l.Next(2, 1) {
			l.Lease(0, 2<<40+seq, 2, 100, []uint64{seq})
			l.Settle(2<<40+seq, seq)
			got = append(got, seq)
		}
	}
	if len(got) != n || !slices.IsSorted(got) {
		t.Errorf("delivered %v", got)
	}
}

func TestFailureReasonsCountUntilTheirMessagesAreSettled(t *testing.T) {
	l := groupstate.New(false)
	l.Begin(0, 1)
	l.Read(1, 0, true, 0)
	for i, reason := range []string{"a long reason", "short"} {
		l.Lease(0, 1<<40+uint64(i), 1, 100, []uint64{1})
		if l.Fail(1<<40+uint64(i), 1, 0, reason); l.ReasonBytes() != int64(len(reason)) {
			t.Errorf("%q counts as %d bytes", reason, l.ReasonBytes())
		}
	}
	successor := groupstate.New(false)
	for _, o := range l.Snapshot() {
		successor.Apply(o)
	}
	if l.Withdraw(1, groupstate.Skipped); l.ReasonBytes() != 0 || successor.ReasonBytes() != 5 {
		t.Errorf("reasons take %d bytes after settling, and %d after a replay", l.ReasonBytes(), successor.ReasonBytes())
	}
}

func TestBlockedKeyLeavesCapacityForOtherKeys(t *testing.T) {
	const blocked, other, n = 1, 2, 100_000
	l := groupstate.New(true)
	l.Begin(0, 1)
	l.SetCapacity(1000)
	l.Read(1, blocked, true, 0)
	l.Lease(0, 1<<40, 1, 100, l.Next(1, 1))
	for seq := uint64(2); seq < n && !l.Full(); seq++ {
		l.Read(seq, blocked, true, 0)
	}
	if l.Full() {
		t.Fatalf("the line is full at %d", l.ReadFrom())
	}
	if l.Read(n, other, true, 0); !slices.Equal(l.Next(2, 10), []uint64{n}) {
		t.Errorf("the next batch is %v", l.Next(2, 10))
	}
}
