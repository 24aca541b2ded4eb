package groupstate

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// NewCrowded returns a Line that tracks only two waiting messages per key individually, and keeps the rest as backlog
// ranges.
func NewCrowded(ordered bool) *State {
	s := New(ordered)
	s.thresholds = backlogThresholds{perKey: 2}
	return s
}

const noisy, quiet = 1, 2

// withLargeBacklog returns a Line that has read up to a million messages, as far as its limits allow. Every hundredth
// message has the low-traffic key. The first message has failed, and is redeliverable at time 100.
func withLargeBacklog(t *testing.T, ordered bool) (s *State, others []uint64) {
	t.Helper()
	s = New(ordered)
	s.Begin(0, 1)
	s.Read(1, noisy, true, 0)
	deliver(t, s, firstKnownBatch, 0, 1, 1)
	s.Fail(firstKnownBatch, 1, 100, "")
	for seq := uint64(2); seq <= 1_000_000; seq++ {
		if s.Full() {
			t.Fatalf("the line is full after %d messages", seq)
		}
		key := uint64(noisy)
		if seq%100 == 0 {
			key, others = quiet, append(others, seq)
		}
		s.Read(seq, key, true, 0)
	}
	return s, others
}

// drain delivers and acknowledges up to the given number of batches at time now, and returns their sequences.
func drain(s *State, now int64, batches int) (all []uint64) {
	for range batches {
		seqs := s.Next(now, 10)
		if len(seqs) == 0 {
			break
		}
		id := firstKnownBatch + 1 + seqs[0]
		s.Lease(0, id, now, now+10, seqs)
		for _, seq := range seqs {
			s.Settle(id, seq)
		}
		s.Unsaved()
		all = append(all, seqs...)
	}
	return all
}

func TestBlockedKeyWithLargeBacklogDoesNotBlockOtherKeys(t *testing.T) {
	s, others := withLargeBacklog(t, true)
	if got := drain(s, 0, 1<<20); !slices.Equal(got, others) {
		t.Fatalf("%d messages of the other key have come, want %d", len(got), len(others))
	}
	want := 1_000_000 - len(others)
	if n, _ := s.KnownFrom(0); n != want {
		t.Errorf("%d wait, want %d", n, want)
	}
	if n, _ := s.KnownFrom(500_001); n != want/2 {
		t.Errorf("%d wait in the second half, want %d", n, want/2)
	}
	s.Tick(100, "")
	if got := drain(s, 100, 1<<20); len(got) != want || !slices.IsSorted(got) || s.Floor() != 1_000_000 {
		t.Errorf("%d have come after the failure, want %d in order; all is done up to %d", len(got), want, s.Floor())
	}
}

func TestKeyIsServedBehindALargeBacklog(t *testing.T) {
	s, others := withLargeBacklog(t, false)
	got := drain(s, 0, 2*len(others)/10)
	if got = slices.DeleteFunc(got, func(seq uint64) bool { return seq%100 != 0 }); !slices.Equal(got, others) {
		t.Errorf("the quiet key has had %d turns, want %d", len(got), len(others))
	}
}

func TestABacklogIsPurged(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		s, _ := withLargeBacklog(t, ordered)
		s.Purged(999_990)
		if n, _ := s.KnownFrom(0); n != 10 || s.Floor() != 999_990 {
			t.Errorf("%d messages are left after %d, want 10 after 999990", n, s.Floor())
		}
		if got := drain(s, 0, 10); len(got) != 10 || s.HasBacklog() {
			t.Errorf("then come %v", got)
		}
	}
}

// Backlogs need two limits: the journal grows with the gaps between settled messages, and a new coordinator's reads
// grow with the number of messages.
func TestBacklogsAreBounded(t *testing.T) {
	for name, c := range map[string]struct{ step, want uint64 }{
		"in a row":       {1, MaxKnown/2 + MaxBacklog},
		"each by itself": {2, MaxKnown},
	} {
		s := New(true)
		s.Begin(0, 1)
		read := uint64(0)
		for ; !s.Full() && read <= c.want; read++ {
			s.Read(1+read*c.step, noisy, true, 0)
		}
		if read != c.want {
			t.Errorf("%s: the line is full after %d messages, want %d", name, read, c.want)
		}
	}
}

func TestBacklogDeliveryRespectsTrackingLimit(t *testing.T) {
	s, _ := withLargeBacklog(t, false)
	for id := uint64(firstKnownBatch + 1); s.Out() <= MaxKnown; id++ {
		seqs := s.Next(0, 10)
		if len(seqs) == 0 {
			break
		}
		s.Lease(0, id, 0, 10, seqs)
	}
	if s.Out() != MaxKnown-1 { // one tracked message has failed and is not in flight
		t.Errorf("%d are handed out", s.Out())
	}
}

func TestADelayedMessageDoesNotOvertakeTheBacklogOfItsKey(t *testing.T) {
	s := NewCrowded(true)
	s.Begin(0, 1)
	for seq := uint64(1); seq <= 5; seq++ {
		s.Read(seq, noisy, true, 0)
	}
	s.Read(6, noisy, true, 100)
	s.Read(7, noisy, true, 0)
	if got, want := drain(s, 99, 10), []uint64{1, 2, 3, 4, 5}; !slices.Equal(got, want) {
		t.Errorf("before its time come %v, want %v", got, want)
	}
	s.Tick(100, "")
	if got, want := drain(s, 100, 10), []uint64{6, 7}; !slices.Equal(got, want) {
		t.Errorf("then come %v, want %v", got, want)
	}
}

func TestRunsAreASet(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var runs SeqRanges
	var set [64]bool
	for range 10_000 {
		from := 1 + r.Uint64N(55)
		to, adds, want := from+r.Uint64N(8), r.IntN(2) == 0, uint64(0)
		for seq := from; seq <= to; seq++ {
			if set[seq] {
				want++
			}
			set[seq] = adds
		}
		if adds {
			runs.Add(from, to)
		} else if got := runs.remove(Run{from, to}); got != want {
			t.Fatalf("%d from %d to %d are removed, want %d", got, from, to, want)
		}
		for seq, has := range set {
			if runs.Has(uint64(seq)) != has {
				t.Fatalf("%v are wrong about %d", runs, seq)
			}
		}
	}
}

// One consumer receives the batches of a single key, after another consumer's polls have caused reading far ahead.
func BenchmarkFirstOfMany(b *testing.B) {
	s := New(true)
	s.Begin(0, 1)
	for b.Loop() {
		for !s.Full() {
			s.Read(s.ReadFrom(), 0, true, 0)
		}
		drain(s, 0, 1)
	}
}
