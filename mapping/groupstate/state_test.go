package groupstate_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"dms/mapping/groupstate"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// store models a queue's stream as the group key of each message.
type store []uint64

// feed reads up to the given number of messages into l, including some that the group filters out.
func (s store) feed(l *groupstate.State, limit int) {
	for range limit {
		at := l.ReadFrom()
		if at > uint64(len(s)) {
			l.ReadTo(uint64(len(s)))
			return
		}
		l.Read(at, s[at-1], wanted(at), 0)
	}
}

func wanted(seq uint64) bool { return seq%7 != 3 }

type handle struct {
	batch uint64
	seq   uint64
	until int64
}

// For any sequence of operations: no message is in flight twice, each key stays in order, settled and dead-lettered
// messages are never redelivered, all others are, and the journal or a snapshot rebuilds the same state.
func TestLineInvariants(t *testing.T) { playSeeds(t, 7) }

// playSeeds runs the randomized test for every step-th of 200 seeds. An odd step covers all Line configurations.
func playSeeds(t *testing.T, step uint64) {
	for seed := uint64(0); seed < 200; seed += step {
		newLine := groupstate.New
		if seed >= 100 {
			newLine = groupstate.NewCrowded
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { play(t, rand.New(rand.NewPCG(seed, 1)), newLine, seed%2 == 1, seed%4 > 1) })
	}
}

func play(t *testing.T, r *rand.Rand, newLine func(bool) *groupstate.State, ordered, each bool) {
	const limit = 3
	sheds := r.IntN(2) == 0
	messages := make(store, 60)
	for i := range messages {
		messages[i] = r.Uint64N(4)
	}
	l := newLine(ordered)
	if each {
		l.CountEach()
	}
	l.SetLimit(limit)
	l.Begin(0, 1)
	var ops []groupstate.Op
	var handles []handle
	done, dead := make(map[uint64]bool), make(map[uint64]bool)
	failures := make(map[uint64]int)
	now, batches := int64(1000), uint64(1<<40)
	out := func(seq uint64) bool {
		return slices.ContainsFunc(handles, func(h handle) bool { return h.seq == seq && l.Fate(h.batch, seq) == groupstate.Held })
	}
	grant := func() int {
		messages.feed(l, r.IntN(20))
		if sheds {
			shed(t, l, r.IntN(30))
		}
		left := 0
		for seq := uint64(1); seq <= uint64(len(messages)); seq++ {
			if !l.Done(seq) && (seq < l.ReadFrom() || l.Waits(seq) || out(seq)) {
				left++
			}
		}
		if known, _ := l.KnownFrom(0); known != left {
			t.Fatalf("the line counts %d messages, and has %d", known, left)
		}
		seqs := l.Next(now, 1+r.IntN(10))
		if len(seqs) == 0 {
			return 0
		}
		for i, seq := range seqs {
			if done[seq] || dead[seq] || !wanted(seq) || out(seq) || slices.Contains(seqs[:i], seq) {
				t.Fatalf("%d is offered", seq)
			}
			for o := uint64(1); ordered && o < seq; o++ {
				if messages[o-1] == messages[seq-1] && wanted(o) && !done[o] && !dead[o] && !slices.Contains(seqs[:i], o) {
					t.Fatalf("%d comes before %d", seq, o)
				}
			}
		}
		batches++
		l.Lease(0, batches, now, now+100, seqs)
		for _, seq := range seqs {
			handles = append(handles, handle{batches, seq, now + 100})
		}
		if r.IntN(10) > 0 {
			l.DeliveryConfirmed(batches, "late")
		}
		return len(seqs)
	}
	for range 400 {
		now += r.Int64N(30)
		l.Tick(now, "time")
		for _, d := range l.FirstDying(groupstate.MaxKnown) {
			if d.Failures < limit {
				t.Fatalf("%d dies after %d failures", d.Seq, d.Failures)
			}
			dead[d.Seq] = true
			l.DeadLettered(d.Seq)
		}
		switch r.IntN(5) {
		case 0, 1:
			grant()
		case 2, 3:
			if len(handles) == 0 {
				continue
			}
			h := handles[r.IntN(len(handles))]
			held := l.Fate(h.batch, h.seq) == groupstate.Held
			if held && h.until < now {
				t.Fatalf("a handle for %d is good after its time", h.seq)
			}
			switch n := r.IntN(6); {
			case n == 0:
				l.Fail(h.batch, h.seq, now+r.Int64N(50), "told")
				if held {
					failures[h.seq]++
				}
			case n == 1:
				l.ReturnBatch(h.batch)
			case n == 2 && each:
				l.Hide(h.seq, now+r.Int64N(50))
				continue
			case n == 3 && each: // settle by sequence, regardless of which consumer now holds the message
				l.Finish(groupstate.SeqRanges{{h.seq, h.seq}})
				done[h.seq] = true
			default:
				l.Settle(h.batch, h.seq)
				done[h.seq] = done[h.seq] || held
			}
			if held && l.Fate(h.batch, h.seq) == groupstate.Held {
				t.Fatalf("%d is outstanding after its handle was used", h.seq)
			}
		case 4:
			ops = append(ops, l.Unsaved()...)
			again := newLine(ordered)
			again.SetLimit(limit)
			for _, o := range copied(t, ops) {
				again.Apply(o)
			}
			if each {
				again.CountEach()
			}
			same(t, l, again)
			if r.IntN(3) == 0 {
				ops = l.Snapshot()
			}
			if r.IntN(3) == 0 {
				l = again // simulate a failover
			}
		}
	}
	for range 10_000 {
		now += 10
		l.Tick(now, "time")
		for _, d := range l.FirstDying(groupstate.MaxKnown) {
			dead[d.Seq] = true
			l.DeadLettered(d.Seq)
		}
		messages.feed(l, 100)
		if seqs := l.Next(now, 10); len(seqs) > 0 {
			batches++
			l.Lease(0, batches, now, now+100, seqs)
			for _, seq := range seqs {
				if done[seq] || dead[seq] {
					t.Fatalf("%d comes again", seq)
				}
				done[seq] = true
				l.Settle(batches, seq)
			}
		}
		if l.Floor() == uint64(len(messages)) {
			break
		}
	}
	for i := range messages {
		if seq := uint64(i + 1); wanted(seq) && !done[seq] && !dead[seq] {
			t.Errorf("%d never came", seq)
		}
	}
	for seq, n := range failures {
		if n >= limit && !dead[seq] {
			t.Errorf("%d was failed %d times and is no dead letter", seq, n)
		}
	}
}

// copied returns the operations after a JSON round trip.
func copied(t *testing.T, ops []groupstate.Op) (again []groupstate.Op) {
	t.Helper()
	b, err := json.Marshal(ops)
	if err == nil {
		err = json.Unmarshal(b, &again)
	}
	if err != nil {
		t.Fatal(err)
	}
	return again
}

func same(t *testing.T, a, b *groupstate.State) {
	t.Helper()
	type state struct {
		Floor, Done uint64
		Out         int
		Known       []groupstate.View
		Ranges      []groupstate.Run
		Dying       []groupstate.Dying
	}
	of := func(l *groupstate.State) state {
		s := state{Floor: l.Floor(), Done: l.DoneFrom(0), Out: l.Out()}
		s.Known, s.Ranges = l.Views()
		s.Dying = l.FirstDying(groupstate.MaxKnown)
		slices.SortFunc(s.Dying, func(a, b groupstate.Dying) int { return int(a.Seq) - int(b.Seq) })
		return s
	}
	if d := cmp.Diff(of(a), of(b), cmpopts.EquateEmpty()); d != "" {
		t.Fatalf("a line made again differs (-line +again):\n%s", d)
	}
}

// A key with a large backlog does not starve other keys, which are served round-robin.
func TestKeysAreServedRoundRobin(t *testing.T) {
	l := groupstate.New(false)
	l.Begin(0, 1)
	seq := uint64(0)
	arrives := func(key uint64, n int) {
		for range n {
			seq++
			l.Read(seq, key, true, 0)
		}
	}
	arrives(1, 1000)
	batch := uint64(1 << 40)
	take := func(n int) (got []uint64) {
		for range 3 { // Next does not change the state
			got = l.Next(0, n)
		}
		batch++
		l.Lease(0, batch, 0, 100, got)
		for _, s := range got {
			l.Settle(batch, s)
		}
		return got
	}
	take(10)
	arrives(2, 3)
	arrives(3, 1)
	if got, want := take(6), []uint64{11, 1001, 1004, 12, 1002, 13}; !slices.Equal(got, want) {
		t.Errorf("first come %v, want %v", got, want)
	}
	if got, want := take(2), []uint64{1003, 14}; !slices.Equal(got, want) {
		t.Errorf("then come %v, want %v", got, want)
	}
	if got, want := take(2), []uint64{15, 16}; !slices.Equal(got, want) {
		t.Errorf("alone it gets %v, want %v", got, want)
	}
}

func BenchmarkNext(b *testing.B) {
	for _, keys := range []uint64{1, 1000} {
		b.Run(fmt.Sprint(keys, " keys"), func(b *testing.B) {
			l := groupstate.New(false)
			l.Begin(0, 1)
			seq, batch := uint64(0), uint64(1<<40)
			for b.Loop() {
				for range 10 {
					seq++
					l.Read(seq, seq%keys, true, 0)
				}
				got := l.Next(0, 10)
				batch++
				l.Lease(0, batch, 0, 100, got)
				for _, s := range got {
					l.Settle(batch, s)
				}
				l.Unsaved()
			}
		})
	}
}
