package groupstate

import "slices"

// A grace period lasts as long as the delivery did, within these limits in milliseconds.
const minGrace, maxGrace = 15_000, 15 * 60_000

// gracePeriods holds the messages whose last delivery has timed out, but whose SQS client may still delete them. They are neither
// delivered nor dead-lettered.
type gracePeriods struct {
	until  map[uint64]int64 // by sequence, in Unix milliseconds
	timers timerHeap        // at least one for each message, not later than its end; batchID is the sequence
}

func (g *gracePeriods) has(seq uint64) bool { return g.until[seq] != 0 }

// set changes the end of a message's period. 0 removes the period.
func (g *gracePeriods) set(seq uint64, until int64) {
	if until == 0 {
		if delete(g.until, seq); len(g.until) == 0 {
			*g = gracePeriods{}
		}
		return
	}
	if g.until == nil {
		g.until = make(map[uint64]int64)
	}
	if !g.has(seq) || until < g.until[seq] {
		g.timers.push(timer{at: until, batchID: seq})
	}
	g.until[seq] = until
}

// due returns the messages whose period is over at now. The caller must end their periods.
func (g *gracePeriods) due(now int64) (seqs []uint64) {
	for len(g.timers) > 0 && g.timers[0].at <= now {
		seq := g.timers.pop().batchID
		if until := g.until[seq]; until > now {
			g.timers.push(timer{at: until, batchID: seq})
		} else if until != 0 {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// startGrace requeues those timed-out messages of o that have had their last attempt, and returns the operation for the others.
func (s *State) startGrace(b *batch, o Op, now int64) Op {
	if !s.perMessage || s.ordered || s.limit == 0 {
		return o
	}
	var last uint16
	var length int64
	for i, seq := range b.seqs {
		if m := s.tracked[seq]; o.Charged&(1<<i) != 0 && m.failures+1-m.exempt >= s.limit {
			last, length = last|1<<i, max(length, b.deadline(i)-b.delivered)
		}
	}
	if last != 0 {
		spared := o.only(last)
		spared.Grace = now + min(max(length, minGrace), maxGrace)
		s.do(spared)
	}
	return o.only(^last)
}

func (s *State) InGrace() bool { return len(s.grace.until) > 0 }

// EndGrace ends the grace period of the messages that a poll could receive at now, if they had attempts left.
func (s *State) EndGrace(now int64) {
	var visible []uint64
	for seq := range s.grace.until {
		if s.tracked[seq].notBefore <= now {
			visible = append(visible, seq)
		}
	}
	s.endGrace(visible)
}

func (s *State) endGrace(seqs []uint64) {
	slices.Sort(seqs)
	for part := range slices.Chunk(seqs, maxMerged) {
		s.do(Op{Do: opFinish, GraceEnded: RangesOf(part)})
	}
}

func (s *State) applyGraceEnded(ended []Run) {
	for _, r := range ended {
		for _, seq := range s.trackedIn(r) {
			if s.grace.set(seq, 0); s.Waits(seq) {
				s.checkFailures(s.tracked[seq])
			}
		}
	}
}
