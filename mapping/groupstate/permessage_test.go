package groupstate

import (
	"slices"
	"testing"
)

// newPerMessage returns a FIFO Line with SQS semantics (CountEach) and messages 1 to 4 of one key.
func newPerMessage(t *testing.T) *State {
	t.Helper()
	l := New(true)
	l.CountEach()
	l.Begin(0, 1)
	for seq := range uint64(4) {
		l.Read(seq+1, 7, true, 0)
	}
	return l
}

// deliver leases the next batch, and checks that it consists of the wanted messages.
func deliver(t *testing.T, l *State, id uint64, now int64, limit int, want ...uint64) {
	t.Helper()
	got := l.Next(now, limit)
	if !slices.Equal(got, want) {
		t.Fatalf("%v are next, want %v", got, want)
	}
	if len(got) > 0 {
		l.Lease(0, id, now, now+10, got)
	}
}

func TestKeyIsDeliverableUpToItsFirstInFlightMessage(t *testing.T) {
	const a, b, c = firstKnownBatch, firstKnownBatch + 1, firstKnownBatch + 2
	for name, f := range map[string]func(*State){
		"one is out, and nothing behind it is offered": func(l *State) {
			deliver(t, l, a, 0, 1, 1)
			deliver(t, l, b, 0, 9)
		},
		"the first is given back": func(l *State) {
			deliver(t, l, a, 0, 2, 1, 2)
			l.Fail(a, 1, 0, "")
			deliver(t, l, b, 0, 9, 1)
		},
		"the first is done": func(l *State) {
			deliver(t, l, a, 0, 3, 1, 2, 3)
			l.Settle(a, 1)
			deliver(t, l, b, 0, 9)
			l.Settle(a, 3)
			l.Settle(a, 2)
			deliver(t, l, b, 0, 9, 4)
		},
		"the second is extended, and the others expire": func(l *State) {
			deliver(t, l, a, 0, 3, 1, 2, 3)
			l.Extend(a, 2, 100)
			l.Tick(10, "")
			deliver(t, l, b, 10, 9, 1)
			l.Settle(b, 1)
			deliver(t, l, c, 10, 9)
		},
		"all expire, and all count": func(l *State) {
			deliver(t, l, a, 0, 3, 1, 2, 3)
			l.Tick(10, "")
			deliver(t, l, b, 10, 9, 1, 2, 3, 4)
			if l.FailuresOf(3) != 1 {
				t.Error("message 3 was received once")
			}
		},
		"a message that failed too often makes room": func(l *State) {
			l.SetLimit(1)
			deliver(t, l, a, 0, 1, 1)
			l.Fail(a, 1, 0, "")
			deliver(t, l, b, 0, 9)
			l.DeadLettered(1)
			deliver(t, l, b, 0, 9, 2, 3, 4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newPerMessage(t)
			f(l)
			// A new coordinator that restores the snapshot must deliver the same messages.
			o := New(true)
			for _, op := range l.Snapshot() {
				o.Apply(op)
			}
			o.CountEach()
			o.SetLimit(l.limit)
			for seq := o.ReadFrom(); seq <= 4; seq++ {
				o.Read(seq, 7, true, 0)
			}
			if want, got := l.Next(50, 9), o.Next(50, 9); !slices.Equal(want, got) {
				t.Errorf("the next home offers %v, want %v", got, want)
			}
		})
	}
}

func TestDelayedFIFOMessageWaits(t *testing.T) {
	l := New(true)
	l.Begin(0, 1)
	l.Read(1, 7, true, 10)
	l.Read(2, 7, true, 20)
	deliver(t, l, firstKnownBatch, 9, 9)
	l.Tick(10, "")
	deliver(t, l, firstKnownBatch, 10, 9, 1)
}
