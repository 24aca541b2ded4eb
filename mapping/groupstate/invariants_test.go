package groupstate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// simMessage is a message as its consumers see it.
type simMessage struct {
	line           int // 0 is live, 1 is redriven
	seq, key       uint64
	poison         bool
	inFlight, gone bool
	returned       bool
	strikes        int
	notBefore      int64
}

type simBatch struct {
	id       uint64
	messages []*simMessage
}

// simulation checks a linked pair of live and redriven Lines against a brute-force reference.
type simulation struct {
	*testing.T
	rng           *rand.Rand
	ordered, each bool
	lines         [2]*State
	sent          [2][]*simMessage
	unsettled     []*simMessage
	held          []simBatch
	now           int64
	passedOver    [listCount]int
	servedSince   map[uint64][]uint64 // for each key in the ring, the keys served while it has waited
}

func TestSchedulerInvariants(t *testing.T) {
	t.Parallel()
	for seed := range uint64(240) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			sim := &simulation{T: t, rng: rand.New(rand.NewPCG(seed, 4)), ordered: seed&1 != 0, each: seed&2 != 0}
			sim.run()
		})
	}
}

func (sim *simulation) run() {
	for i := range sim.lines {
		sim.lines[i] = New(sim.ordered)
		sim.lines[i].Begin(0, 1)
	}
	sim.takeOver()
	keys, consumers, size := 1+sim.rng.Uint64N(12), 1+sim.rng.IntN(3), 1+sim.rng.IntN(10)
	step := func() {
		sim.now++
		if sim.poll(1 + sim.rng.IntN(size)); len(sim.held) >= consumers || len(sim.held) > 0 && sim.rng.IntN(4) == 0 {
			sim.answer(sim.rng.IntN(len(sim.held)))
		}
	}
	for range 100 {
		switch n := sim.rng.IntN(100); {
		case n < 45:
			sim.send(0, sim.rng.Uint64N(keys), sim.rng.IntN(6) == 0)
		case n < 53:
			sim.send(1, sim.rng.Uint64N(keys), sim.rng.IntN(3) == 0)
		case n < 55:
			sim.takeOver()
		case n < 57:
			sim.purge(sim.rng.IntN(2))
		default:
			step()
		}
	}
	// Every good message settles although new keys and poison messages keep arriving.
	for _, m := range slices.Clone(sim.unsettled) {
		if m.poison || slices.ContainsFunc(sim.unsettled, func(o *simMessage) bool { return o.poison && sim.precedes(o, m) }) {
			continue
		}
		for polls := 0; !m.gone; polls++ {
			if polls == 1000 {
				sim.Fatalf("%+v starves", *m)
			}
			for n := len(sim.units()[fresh]); n < size; n++ {
				sim.send(0, 100+uint64(len(sim.sent[0])), sim.rng.IntN(20) == 0)
			}
			step()
		}
	}
}

func (sim *simulation) send(line int, key uint64, poison bool) {
	m := &simMessage{line: line, seq: uint64(len(sim.sent[line]) + 1), key: key, poison: poison}
	sim.sent[line], sim.unsettled = append(sim.sent[line], m), append(sim.unsettled, m)
	sim.lines[line].Read(m.seq, key, true, 0)
}

func (sim *simulation) remove(m *simMessage) {
	m.gone = true
	sim.unsettled = slices.DeleteFunc(sim.unsettled, func(o *simMessage) bool { return o == m })
}

func (sim *simulation) purge(line int) {
	last := sim.rng.IntN(len(sim.sent[line]) + 1)
	sim.lines[line].Purged(uint64(last))
	for _, m := range sim.sent[line][:last] {
		sim.remove(m)
	}
	sim.restartFairness()
}

func (sim *simulation) restartFairness() {
	sim.passedOver, sim.servedSince = [listCount]int{}, make(map[uint64][]uint64)
}

func (sim *simulation) takeOver() {
	for i, old := range sim.lines {
		s := replay(sim.T, sim.ordered, old.Snapshot())
		if sim.lines[i] = s; sim.each {
			s.CountEach()
		}
		for _, m := range sim.sent[i] {
			s.Read(m.seq, m.key, true, 0)
			m.returned = m.strikes > 0
		}
	}
	Link(sim.lines[0], sim.lines[1])
	sim.restartFairness()
}

// precedes reports whether FIFO order puts a before b.
func (sim *simulation) precedes(a, b *simMessage) bool {
	return sim.ordered && a.key == b.key && (a.line > b.line || a.line == b.line && a.seq < b.seq)
}

// deliverable reports whether a message may follow the given ones in a batch.
func (sim *simulation) deliverable(m *simMessage, after []*simMessage) bool {
	if m.gone || m.inFlight || m.notBefore > sim.now || slices.Contains(after, m) {
		return false
	}
	return !sim.ordered || !slices.ContainsFunc(sim.unsettled, func(o *simMessage) bool {
		return sim.precedes(o, m) && !slices.Contains(after, o) || o.key == m.key && o.inFlight && (!sim.each || o.line != m.line)
	})
}

func (sim *simulation) units() (units [listCount][]*simMessage) {
	for _, m := range sim.unsettled {
		id := retry
		switch {
		case !sim.deliverable(m, nil):
			continue
		case !m.returned && m.line == 0:
			id = fresh
		case m.strikes == 0 || m.strikes <= 3 && !sim.each:
			id = prompt
		}
		units[id] = append(units[id], m)
	}
	return units
}

func (sim *simulation) poll(limit int) {
	units, b := sim.units(), simBatch{id: firstKnownBatch + uint64(sim.now)}
	var seqs []uint64
	for i, s := range sim.lines {
		next := s.Next(sim.now, limit)
		if again := s.Next(sim.now, limit); !slices.Equal(next, again) || len(next) > limit || len(next) > 0 && len(seqs) > 0 {
			sim.Fatalf("line %d offers %v, then %v, for a batch of %d; the other line offers %v", i, next, again, limit, seqs)
		}
		for _, seq := range next {
			m := sim.sent[i][seq-1]
			if !sim.deliverable(m, b.messages) {
				sim.Fatalf("%+v is offered in %v", *m, next)
			}
			seqs, b.messages = append(seqs, seq), append(b.messages, m)
		}
		sim.checkMemory(s)
	}
	sim.checkFairness(units, b.messages)
	if len(seqs) == 0 {
		if n := len(slices.Concat(units[:]...)); n > 0 {
			sim.Fatalf("the poll is empty although %d units are deliverable", n)
		}
		return
	}
	for _, m := range units[prompt] {
		if first := b.messages[0]; !slices.Contains(units[prompt], first) || m.line > first.line || m.line == first.line && m.seq < first.seq {
			sim.Fatalf("%+v comes before %+v", *first, *m)
		}
	}
	sim.lines[b.messages[0].line].Lease(0, b.id, sim.now, twelveHours, seqs)
	for _, m := range b.messages {
		m.inFlight = true
	}
	sim.held = append(sim.held, b)
}

func (sim *simulation) checkFairness(units [listCount][]*simMessage, batch []*simMessage) {
	took := func(id listID) bool {
		return slices.ContainsFunc(batch, func(m *simMessage) bool { return slices.Contains(units[id], m) })
	}
	for _, id := range []listID{fresh, retry} {
		if len(units[id]) == 0 || took(id) {
			sim.passedOver[id] = 0
		} else if took(fresh) || took(retry) {
			if sim.passedOver[id]++; sim.passedOver[id] > 1 {
				sim.Fatalf("list %d is passed over twice", id)
			}
		}
	}
	for i, m := range batch {
		if sim.ordered || !slices.Contains(units[fresh], m) {
			continue
		}
		waiting := make(map[uint64]bool)
		for _, o := range units[fresh] {
			if o.key != m.key && !slices.Contains(batch[:i], o) {
				waiting[o.key] = true
			}
		}
		for key := range waiting {
			if slices.Contains(sim.servedSince[key], m.key) {
				sim.Fatalf("key %d is served twice while key %d waits", m.key, key)
			}
			sim.servedSince[key] = append(sim.servedSince[key], m.key)
		}
		delete(sim.servedSince, m.key)
	}
}

func (sim *simulation) checkMemory(s *State) {
	entries := len(slices.Concat(s.lists[:]...))
	for _, k := range s.ring.byKey {
		entries += len(k.seqs)
	}
	if n := max(entries, s.ring.order.Len(), len(s.orderedKeys)); n > len(s.tracked) {
		sim.Fatalf("the scheduler has %d entries for %d messages", n, len(s.tracked))
	}
}

// answer simulates a client's response to a batch. A REST acknowledgement stops at the first failure, and an SQS FIFO
// client at the first failure of each key.
func (sim *simulation) answer(i int) {
	b := sim.held[i]
	sim.held = slices.Delete(sim.held, i, i+1)
	cancelled, crashed := sim.rng.IntN(15) == 0, sim.rng.IntN(8) == 0
	var failed []uint64
	for _, m := range b.messages {
		s := sim.lines[m.line]
		switch m.inFlight, m.returned = false, true; {
		case cancelled || len(failed) > 0 && !sim.each && !crashed:
			s.Return(b.id, m.seq)
		case m.poison || crashed || sim.ordered && slices.Contains(failed, m.key):
			m.strikes, m.notBefore, failed = m.strikes+1, sim.now+max(sim.rng.Int64N(20)-14, 0), append(failed, m.key)
			s.Fail(b.id, m.seq, m.notBefore, "")
		default:
			s.Settle(b.id, m.seq)
			sim.remove(m)
		}
	}
}
