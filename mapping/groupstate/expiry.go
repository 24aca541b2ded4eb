package groupstate

import (
	"cmp"
	"slices"
)

// Tick advances the clock. It ends the delays that are over, and requeues timed-out deliveries with the given failure reason.
func (s *State) Tick(now int64, reason string) {
	s.now = now
	s.pruneEnded()
	s.pruneTimers()
	for len(s.timers) > 0 && s.timers[0].at <= now {
		t := s.timers.pop()
		s.endDelays(t.at)
		if !t.batch {
			continue
		}
		b := s.batches[t.batchID]
		switch {
		case b == nil:
		case b.inFlight == 0 && now >= b.lastDeadline()+keepEnded:
			delete(s.batches, b.id)
		case b.inFlight == 0:
			s.timers.push(timer{b.lastDeadline() + keepEnded, b.id, true})
		default:
			s.timeOut(b.id, now, reason)
			s.timers.push(timer{b.nextTimer(), b.id, true})
		}
	}
	s.endDelays(now)
	s.endGrace(s.grace.due(now))
}

// A batch without messages in flight has ended, and is kept only for retried requests and to reject used receipt handles. The latest
// minEnded stay until their handles expire, and older ones for keepEnded. The limit maxEnded shrinks with the capacity.
const (
	minEnded = 256
	maxEnded = 10_000
)

// recordIfEnded schedules batch b for later removal from memory (by pruneEnded) if none of its messages is in flight any more.
func (s *State) recordIfEnded(b *batch) {
	if b.inFlight == 0 && b.keepUntil == 0 {
		s.dropAttempt(b)
		b.keepUntil = max(s.now, b.delivered) + keepEnded
		s.ended = append(s.ended, b)
	}
}

func (s *State) pruneEnded() {
	limit := max(maxEnded*s.Capacity()/MaxKnown, minEnded)
	for len(s.ended) > limit || len(s.ended) > minEnded && s.ended[0].keepUntil <= s.now {
		if b := s.ended[0]; s.batches[b.id] == b {
			delete(s.batches, b.id)
		}
		s.ended[0] = nil
		s.ended = s.ended[1:]
	}
}

// minTimersToPrune is the number of timer entries below which removing the obsolete ones is not worthwhile.
const minTimersToPrune = 1000

// pruneTimers leaves one timer for each batch whenever the heap has doubled. Obsolete ones could otherwise stay for twelve hours.
func (s *State) pruneTimers() {
	if len(s.timers) < 2*s.keptTimers+minTimersToPrune {
		return
	}
	s.timers = slices.DeleteFunc(s.timers, func(t timer) bool { return t.batch })
	for id, b := range s.batches {
		s.timers = append(s.timers, timer{b.nextTimer(), id, true})
	}
	slices.SortFunc(s.timers, timer.compare) // a sorted slice is a valid heap
	s.keptTimers = len(s.timers)
}

// Wakes returns the next time at which Tick must be called, in Unix milliseconds, or 0 if nothing is scheduled.
func (s *State) Wakes() (at int64) {
	if len(s.timers) > 0 {
		at = s.timers[0].at
	}
	if s.has(delayed) && (at == 0 || s.lists[delayed][0].rank < at) {
		at = s.lists[delayed][0].rank
	}
	if s.InGrace() && (at == 0 || s.grace.timers[0].at < at) {
		at = s.grace.timers[0].at
	}
	return at
}

// timedOut returns the mask of the in-flight messages whose visibility timeout has expired.
func (b *batch) timedOut(now int64) (places uint16) {
	for i := range b.seqs {
		if bit := uint16(1) << i; b.inFlight&bit != 0 && b.deadline(i) <= now {
			places |= bit
		}
	}
	return places
}

func (b *batch) deadline(index int) int64 {
	if until, ok := b.extended[index]; ok {
		return until
	}
	return b.until
}

// nextTimer returns the next visibility deadline or, if nothing is in flight, when the batch can be dropped.
func (b *batch) nextTimer() int64 {
	if b.inFlight == 0 {
		return b.lastDeadline() + keepEnded
	}
	next := int64(0)
	for i := range b.seqs {
		if b.inFlight&(1<<i) != 0 && (next == 0 || b.deadline(i) < next) {
			next = b.deadline(i)
		}
	}
	return next
}

// lastDeadline returns the time at which the batch's last receipt handle expires, in Unix milliseconds.
func (b *batch) lastDeadline() int64 {
	last := b.until
	for _, until := range b.extended {
		last = max(last, until)
	}
	return last
}

// failedOnTimeout returns the mask of the messages whose timeout counts as a failed attempt. The mask over selects all
// timed-out messages of batch b. In a FIFO group without SQS semantics only the first message of each key counts, because the
// client never got to the others. seen collects the keys already met, across all parts of a lease.
func (s *State) failedOnTimeout(b *batch, over uint16, seen map[uint64]bool) uint16 {
	if b.lent {
		return 0
	}
	if !s.ordered || s.perMessage {
		return over
	}
	for i, seq := range b.seqs {
		bit := uint16(1) << i
		if b.inFlight&bit == 0 {
			continue
		}
		if key := s.tracked[seq].key; seen[key] {
			over &^= bit
		} else {
			seen[key] = true
		}
	}
	return over
}

// FirstDying returns up to limit messages that have exhausted their attempts. The caller dead-letters them, and calls DeadLettered.
func (s *State) FirstDying(limit int) (all []Dying) {
	for len(s.exhausted) > 0 && !s.IsDying(s.exhausted[0]) {
		s.exhausted = s.exhausted[1:]
	}
	for _, seq := range s.exhausted {
		if len(all) == limit {
			break
		}
		// A message is listed each time it becomes available, for example when it is read after a replay.
		if m := s.tracked[seq]; s.IsDying(seq) && !slices.ContainsFunc(all, func(d Dying) bool { return d.Seq == seq }) {
			all = append(all, Dying{m.seq, m.failures, m.reason})
		}
	}
	return all
}

// KeyOf returns the hash of a tracked message's group key, or 0 if it has none.
func (s *State) KeyOf(seq uint64) uint64 { return s.tracked[seq].key }

// IsDying reports whether a message has exhausted its attempts and awaits dead-lettering.
func (s *State) IsDying(seq uint64) bool {
	m := s.tracked[seq]
	return m != nil && m.batch == nil && s.isExhausted(m) && !s.grace.has(seq)
}

// Dying is a message that has exhausted its attempts and awaits dead-lettering.
type Dying struct {
	Seq      uint64
	Failures int
	Reason   string
}

// DeadLettered records that message seq has been stored as a dead letter, so the consumer group has finished with it.
func (s *State) DeadLettered(seq uint64) { s.finishWaiting(seq, DeadLettered) }

// GiveUpOnly is a limit for SetLimit that no message reaches, so that only GiveUp dead-letters a message.
const GiveUpOnly = 1 << 30

// GiveUp fails the delivery of message seq in batch id for good: the message is dead-lettered regardless of its failure count.
// The caller must have called SetLimit(GiveUpOnly).
func (s *State) GiveUp(id, seq uint64, reason string) {
	if s.Fate(id, seq) != Held {
		return
	}
	s.Fail(id, seq, 0, reason)
	if m := s.tracked[seq]; m != nil { // m is nil if the message was purged
		o := m.state()
		o.Exempt = -GiveUpOnly
		s.do(o)
	}
}

// Purged records that the stream has no messages up to last. They count as expired unless ExpectPurge has announced them. Those in flight
// unblock their FIFO keys and are never redelivered, but their receipt handles stay valid.
func (s *State) Purged(last uint64) {
	s.ReadTo(last)
	gone := s.backlogs.upTo(last)
	for seq, m := range s.tracked {
		if seq <= last && m.batch == nil {
			gone = append(gone, Run{seq, seq})
		}
	}
	slices.SortFunc(gone, func(a, b Run) int { return cmp.Compare(a[0], b[0]) })
	var all SeqRanges
	for _, r := range gone {
		all.Add(r[0], r[1])
	}
	s.FinishAs(all, Expired)
	if last > max(s.floor, s.purged) {
		s.do(Op{Do: opFinish, Purged: last, outcome: Expired})
	}
}

func (s *State) applyPurged(last uint64) {
	s.purged = last
	for seq, m := range s.tracked {
		if seq <= last && m.batch != nil {
			s.leaveKey(m)
		}
	}
}

// RecordStored records when the stream stored a message, and reports whether the message is tracked and not in flight.
func (s *State) RecordStored(seq uint64, at int64) (waits bool) {
	m := s.tracked[seq]
	if m == nil {
		return false
	}
	if m.stored = at; s.delay > 0 {
		s.applyDelay(m)
	}
	return m.batch == nil
}

// Oldest returns the first read message that is neither settled nor purged, or 0, and when it was stored, or 0 if unknown.
func (s *State) Oldest() (seq uint64, stored int64) {
	seq = s.nextUnsettled(s.purged)
	if m := s.tracked[seq]; m != nil && seq <= s.read {
		return seq, m.stored
	}
	return 0, 0
}

// LastStoredBefore returns the highest tracked sequence that is known to have been stored before the time, or 0.
func (s *State) LastStoredBefore(at int64) (last uint64) {
	for seq, m := range s.tracked {
		if m.stored != 0 && m.stored < at {
			last = max(last, seq)
		}
	}
	return last
}

// SetDelay sets the time between storing a message and its first delivery, also for messages that are already waiting.
func (s *State) SetDelay(delay int64) {
	if s.delay == delay {
		return
	}
	s.delay = delay
	for _, m := range s.tracked {
		s.applyDelay(m)
	}
}

// ExemptFromDelay makes SetDelay ignore a tracked message. Call it before RecordStored.
func (s *State) ExemptFromDelay(seq uint64) {
	if m := s.tracked[seq]; m != nil {
		m.undelayed = true
	}
}

func (s *State) applyDelay(m *message) {
	if m.due = 0; s.delay > 0 && m.stored != 0 && !m.undelayed {
		m.due = m.stored + s.delay
	}
	s.reschedule(m)
}
