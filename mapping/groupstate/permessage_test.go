package groupstate

import (
	"slices"
	"testing"
)

// newPerMessage returns a FIFO Line with SQS semantics (CountEach) and messages 1 to 4 of one key.
func newPerMessage(t *testing.T) *State {
	t.Helper()
	s := New(true)
	s.CountEach()
	s.Begin(0, 1)
	for seq := range uint64(4) {
		s.Read(seq+1, 7, true, 0)
	}
	return s
}

// deliver leases the next batch, and checks that it consists of the wanted messages.
func deliver(t *testing.T, s *State, id uint64, now int64, limit int, want ...uint64) {
	t.Helper()
	got := s.Next(now, limit)
	if !slices.Equal(got, want) {
		t.Fatalf("%v are next, want %v", got, want)
	}
	if len(got) > 0 {
		s.Lease(0, id, now, now+10, got)
	}
}

func TestKeyIsDeliverableUpToItsFirstInFlightMessage(t *testing.T) {
	const a, b, c = firstKnownBatch, firstKnownBatch + 1, firstKnownBatch + 2
	for name, f := range map[string]func(*State){
		"one is out, and nothing behind it is offered": func(s *State) {
			deliver(t, s, a, 0, 1, 1)
			deliver(t, s, b, 0, 9)
		},
		"the first is given back": func(s *State) {
			deliver(t, s, a, 0, 2, 1, 2)
			s.Fail(a, 1, 0, "")
			deliver(t, s, b, 0, 9, 1)
		},
		"the first is done": func(s *State) {
			deliver(t, s, a, 0, 3, 1, 2, 3)
			s.Settle(a, 1)
			deliver(t, s, b, 0, 9)
			s.Settle(a, 3)
			s.Settle(a, 2)
			deliver(t, s, b, 0, 9, 4)
		},
		"the second is extended, and the others expire": func(s *State) {
			deliver(t, s, a, 0, 3, 1, 2, 3)
			s.Extend(a, 2, 100)
			s.Tick(10, "")
			deliver(t, s, b, 10, 9, 1)
			s.Settle(b, 1)
			deliver(t, s, c, 10, 9)
		},
		"all expire, and all count": func(s *State) {
			deliver(t, s, a, 0, 3, 1, 2, 3)
			s.Tick(10, "")
			deliver(t, s, b, 10, 9, 1, 2, 3, 4)
			if s.FailuresOf(3) != 1 {
				t.Error("message 3 was received once")
			}
		},
		"a message that failed too often makes room": func(s *State) {
			s.SetLimit(1)
			deliver(t, s, a, 0, 1, 1)
			s.Fail(a, 1, 0, "")
			deliver(t, s, b, 0, 9)
			s.DeadLettered(1)
			deliver(t, s, b, 0, 9, 2, 3, 4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPerMessage(t)
			f(s)
			// A new coordinator that restores the snapshot must deliver the same messages.
			o := New(true)
			for _, op := range s.Snapshot() {
				o.Apply(op)
			}
			o.CountEach()
			o.SetLimit(s.limit)
			for seq := o.ReadFrom(); seq <= 4; seq++ {
				o.Read(seq, 7, true, 0)
			}
			if want, got := s.Next(50, 9), o.Next(50, 9); !slices.Equal(want, got) {
				t.Errorf("the next home offers %v, want %v", got, want)
			}
		})
	}
}

func TestDelayedFIFOMessageWaits(t *testing.T) {
	s := New(true)
	s.Begin(0, 1)
	s.Read(1, 7, true, 10)
	s.Read(2, 7, true, 20)
	deliver(t, s, firstKnownBatch, 9, 9)
	s.Tick(10, "")
	deliver(t, s, firstKnownBatch, 10, 9, 1)
}
