package groupstate

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// NewCrowded returns a Line that tracks only two waiting messages per key individually, and keeps the rest as backlog
// ranges.
func NewCrowded(ordered bool) *State {
	l := New(ordered)
	l.thresholds = backlogThresholds{perKey: 2}
	return l
}

const noisy, quiet = 1, 2

// withLargeBacklog returns a Line that has read up to a million messages, as far as its limits allow. Every hundredth
// message has the low-traffic key. The first message has failed, and is redeliverable at time 100.
func withLargeBacklog(t *testing.T, ordered bool) (l *State, others []uint64) {
	t.Helper()
	l = New(ordered)
	l.Begin(0, 1)
	l.Read(1, noisy, true, 0)
	deliver(t, l, firstKnownBatch, 0, 1, 1)
	l.Fail(firstKnownBatch, 1, 100, "")
	for seq := uint64(2); seq <= 1_000_000; seq++ {
		if l.Full() {
			t.Fatalf("the line is full after %d messages", seq)
		}
		key := uint64(noisy)
		if seq%100 == 0 {
			key, others = quiet, append(others, seq)
		}
		l.Read(seq, key, true, 0)
	}
	return l, others
}

// drain delivers and acknowledges up to the given number of batches at time now, and returns their sequences.
func drain(l *State, now int64, batches int) (all []uint64) {
	for range batches {
		seqs := l.Next(now, 10)
		if len(seqs) == 0 {
			break
		}
		id := firstKnownBatch + 1 + seqs[0]
		l.Lease(0, id, now, now+10, seqs)
		for _, seq := range seqs {
			l.Settle(id, seq)
		}
		l.Unsaved()
		all = append(all, seqs...)
	}
	return all
}

func TestBlockedKeyWithLargeBacklogDoesNotBlockOtherKeys(t *testing.T) {
	l, others := withLargeBacklog(t, true)
	if got := drain(l, 0, 1<<20); !slices.Equal(got, others) {
		t.Fatalf("%d messages of the other key have come, want %d", len(got), len(others))
	}
	want := 1_000_000 - len(others)
	if n, _ := l.KnownFrom(0); n != want {
		t.Errorf("%d wait, want %d", n, want)
	}
	if n, _ := l.KnownFrom(500_001); n != want/2 {
		t.Errorf("%d wait in the second half, want %d", n, want/2)
	}
	l.Tick(100, "")
	if got := drain(l, 100, 1<<20); len(got) != want || !slices.IsSorted(got) || l.Floor() != 1_000_000 {
		t.Errorf("%d have come after the failure, want %d in order; all is done up to %d", len(got), want, l.Floor())
	}
}

func TestKeyIsServedBehindALargeBacklog(t *testing.T) {
	l, others := withLargeBacklog(t, false)
	got := drain(l, 0, 2*len(others)/10)
	if got = slices.DeleteFunc(got, func(seq uint64) bool { return seq%100 != 0 }); !slices.Equal(got, others) {
		t.Errorf("the quiet key has had %d turns, want %d", len(got), len(others))
	}
}

func TestABacklogIsPurged(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		l, _ := withLargeBacklog(t, ordered)
		l.Purged(999_990)
		if n, _ := l.KnownFrom(0); n != 10 || l.Floor() != 999_990 {
			t.Errorf("%d messages are left after %d, want 10 after 999990", n, l.Floor())
		}
		if got := drain(l, 0, 10); len(got) != 10 || l.HasBacklog() {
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
		l := New(true)
		l.Begin(0, 1)
		read := uint64(0)
		for ; !l.Full() && read <= c.want; read++ {
			l.Read(1+read*c.step, noisy, true, 0)
		}
		if read != c.want {
			t.Errorf("%s: the line is full after %d messages, want %d", name, read, c.want)
		}
	}
}

func TestBacklogDeliveryRespectsTrackingLimit(t *testing.T) {
	l, _ := withLargeBacklog(t, false)
	for id := uint64(firstKnownBatch + 1); l.Out() <= MaxKnown; id++ {
		seqs := l.Next(0, 10)
		if len(seqs) == 0 {
			break
		}
		l.Lease(0, id, 0, 10, seqs)
	}
	if l.Out() != MaxKnown-1 { // one tracked message has failed and is not in flight
		t.Errorf("%d are handed out", l.Out())
	}
}

func TestADelayedMessageDoesNotOvertakeTheBacklogOfItsKey(t *testing.T) {
	l := NewCrowded(true)
	l.Begin(0, 1)
	for seq := uint64(1); seq <= 5; seq++ {
		l.Read(seq, noisy, true, 0)
	}
	l.Read(6, noisy, true, 100)
	l.Read(7, noisy, true, 0)
	if got, want := drain(l, 99, 10), []uint64{1, 2, 3, 4, 5}; !slices.Equal(got, want) {
		t.Errorf("before its time come %v, want %v", got, want)
	}
	l.Tick(100, "")
	if got, want := drain(l, 100, 10), []uint64{6, 7}; !slices.Equal(got, want) {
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
	l := New(true)
	l.Begin(0, 1)
	for b.Loop() {
		for !l.Full() {
			l.Read(l.ReadFrom(), 0, true, 0)
		}
		drain(l, 0, 1)
	}
}
