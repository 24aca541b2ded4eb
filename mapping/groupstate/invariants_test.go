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
			s := &simulation{T: t, rng: rand.New(rand.NewPCG(seed, 4)), ordered: seed&1 != 0, each: seed&2 != 0}
			s.run()
		})
	}
}

func (s *simulation) run() {
	for i := range s.lines {
		s.lines[i] = New(s.ordered)
		s.lines[i].Begin(0, 1)
	}
	s.takeOver()
	keys, consumers, size := 1+s.rng.Uint64N(12), 1+s.rng.IntN(3), 1+s.rng.IntN(10)
	step := func() {
		s.now++
		if s.poll(1 + s.rng.IntN(size)); len(s.held) >= consumers || len(s.held) > 0 && s.rng.IntN(4) == 0 {
			s.answer(s.rng.IntN(len(s.held)))
		}
	}
	for range 100 {
		switch n := s.rng.IntN(100); {
		case n < 45:
			s.send(0, s.rng.Uint64N(keys), s.rng.IntN(6) == 0)
		case n < 53:
			s.send(1, s.rng.Uint64N(keys), s.rng.IntN(3) == 0)
		case n < 55:
			s.takeOver()
		case n < 57:
			s.purge(s.rng.IntN(2))
		default:
			step()
		}
	}
	// Every good message settles although new keys and poison messages keep arriving.
	for _, m := range slices.Clone(s.unsettled) {
		if m.poison || slices.ContainsFunc(s.unsettled, func(o *simMessage) bool { return o.poison && s.precedes(o, m) }) {
			continue
		}
		for polls := 0; !m.gone; polls++ {
			if polls == 1000 {
				s.Fatalf("%+v starves", *m)
			}
			for n := len(s.units()[fresh]); n < size; n++ {
				s.send(0, 100+uint64(len(s.sent[0])), s.rng.IntN(20) == 0)
			}
			step()
		}
	}
}

func (s *simulation) send(line int, key uint64, poison bool) {
	m := &simMessage{line: line, seq: uint64(len(s.sent[line]) + 1), key: key, poison: poison}
	s.sent[line], s.unsettled = append(s.sent[line], m), append(s.unsettled, m)
	s.lines[line].Read(m.seq, key, true, 0)
}

func (s *simulation) remove(m *simMessage) {
	m.gone = true
	s.unsettled = slices.DeleteFunc(s.unsettled, func(o *simMessage) bool { return o == m })
}

func (s *simulation) purge(line int) {
	last := s.rng.IntN(len(s.sent[line]) + 1)
	s.lines[line].Purged(uint64(last))
	for _, m := range s.sent[line][:last] {
		s.remove(m)
	}
	s.restartFairness()
}

func (s *simulation) restartFairness() {
	s.passedOver, s.servedSince = [listCount]int{}, make(map[uint64][]uint64)
}

func (s *simulation) takeOver() {
	for i, old := range s.lines {
		l := replay(s.T, s.ordered, old.Snapshot())
		if s.lines[i] = l; s.each {
			l.CountEach()
		}
		for _, m := range s.sent[i] {
			l.Read(m.seq, m.key, true, 0)
			m.returned = m.strikes > 0
		}
	}
	Link(s.lines[0], s.lines[1])
	s.restartFairness()
}

// precedes reports whether FIFO order puts a before b.
func (s *simulation) precedes(a, b *simMessage) bool {
	return s.ordered && a.key == b.key && (a.line > b.line || a.line == b.line && a.seq < b.seq)
}

// deliverable reports whether a message may follow the given ones in a batch.
func (s *simulation) deliverable(m *simMessage, after []*simMessage) bool {
	if m.gone || m.inFlight || m.notBefore > s.now || slices.Contains(after, m) {
		return false
	}
	return !s.ordered || !slices.ContainsFunc(s.unsettled, func(o *simMessage) bool {
		return s.precedes(o, m) && !slices.Contains(after, o) || o.key == m.key && o.inFlight && (!s.each || o.line != m.line)
	})
}

func (s *simulation) units() (units [listCount][]*simMessage) {
	for _, m := range s.unsettled {
		id := retry
		switch {
		case !s.deliverable(m, nil):
			continue
		case !m.returned && m.line == 0:
			id = fresh
		case m.strikes == 0 || m.strikes <= 3 && !s.each:
			id = prompt
		}
		units[id] = append(units[id], m)
	}
	return units
}

func (s *simulation) poll(limit int) {
	units, b := s.units(), simBatch{id: firstKnownBatch + uint64(s.now)}
	var seqs []uint64
	for i, l := range s.lines {
		next := l.Next(s.now, limit)
		if again := l.Next(s.now, limit); !slices.Equal(next, again) || len(next) > limit || len(next) > 0 && len(seqs) > 0 {
			s.Fatalf("line %d offers %v, then %v, for a batch of %d; the other line offers %v", i, next, again, limit, seqs)
		}
		for _, seq := range next {
			m := s.sent[i][seq-1]
			if !s.deliverable(m, b.messages) {
				s.Fatalf("%+v is offered in %v", *m, next)
			}
			seqs, b.messages = append(seqs, seq), append(b.messages, m)
		}
		s.checkMemory(l)
	}
	s.checkFairness(units, b.messages)
	if len(seqs) == 0 {
		if n := len(slices.Concat(units[:]...)); n > 0 {
			s.Fatalf("the poll is empty although %d units are deliverable", n)
		}
		return
	}
	for _, m := range units[prompt] {
		if first := b.messages[0]; !slices.Contains(units[prompt], first) || m.line > first.line || m.line == first.line && m.seq < first.seq {
			s.Fatalf("%+v comes before %+v", *first, *m)
		}
	}
	s.lines[b.messages[0].line].Lease(0, b.id, s.now, twelveHours, seqs)
	for _, m := range b.messages {
		m.inFlight = true
	}
	s.held = append(s.held, b)
}

func (s *simulation) checkFairness(units [listCount][]*simMessage, batch []*simMessage) {
	took := func(id listID) bool {
		return slices.ContainsFunc(batch, func(m *simMessage) bool { return slices.Contains(units[id], m) })
	}
	for _, id := range []listID{fresh, retry} {
		if len(units[id]) == 0 || took(id) {
			s.passedOver[id] = 0
		} else if took(fresh) || took(retry) {
			if s.passedOver[id]++; s.passedOver[id] > 1 {
				s.Fatalf("list %d is passed over twice", id)
			}
		}
	}
	for i, m := range batch {
		if s.ordered || !slices.Contains(units[fresh], m) {
			continue
		}
		waiting := make(map[uint64]bool)
		for _, o := range units[fresh] {
			if o.key != m.key && !slices.Contains(batch[:i], o) {
				waiting[o.key] = true
			}
		}
		for key := range waiting {
			if slices.Contains(s.servedSince[key], m.key) {
				s.Fatalf("key %d is served twice while key %d waits", m.key, key)
			}
			s.servedSince[key] = append(s.servedSince[key], m.key)
		}
		delete(s.servedSince, m.key)
	}
}

func (s *simulation) checkMemory(l *State) {
	entries := len(slices.Concat(l.lists[:]...))
	for _, k := range l.ring.byKey {
		entries += len(k.seqs)
	}
	if n := max(entries, l.ring.order.Len(), len(l.orderedKeys)); n > len(l.tracked) {
		s.Fatalf("the scheduler has %d entries for %d messages", n, len(l.tracked))
	}
}

// answer simulates a client's response to a batch. A REST acknowledgement stops at the first failure, and an SQS FIFO
// client at the first failure of each key.
func (s *simulation) answer(i int) {
	b := s.held[i]
	s.held = slices.Delete(s.held, i, i+1)
	cancelled, crashed := s.rng.IntN(15) == 0, s.rng.IntN(8) == 0
	var failed []uint64
	for _, m := range b.messages {
		l := s.lines[m.line]
		switch m.inFlight, m.returned = false, true; {
		case cancelled || len(failed) > 0 && !s.each && !crashed:
			l.Return(b.id, m.seq)
		case m.poison || crashed || s.ordered && slices.Contains(failed, m.key):
			m.strikes, m.notBefore, failed = m.strikes+1, s.now+max(s.rng.Int64N(20)-14, 0), append(failed, m.key)
			l.Fail(b.id, m.seq, m.notBefore, "")
		default:
			l.Settle(b.id, m.seq)
			s.remove(m)
		}
	}
}
