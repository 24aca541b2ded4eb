package groupstate

import (
	"cmp"
	"maps"
	"slices"
)

// Op is one journaled change. Applying all in order rebuilds the state, except for messages that were never delivered.
type Op struct {
	Do                string     `json:"do"`
	Batch             uint64     `json:"batch,omitempty"`
	Seqs              []uint64   `json:"seqs,omitempty"`
	Keys              []uint64   `json:"keys,omitempty"`    // group key hash for each of Seqs; nil if no message has a key
	At                int64      `json:"at,omitempty"`      // when the messages were delivered, in Unix milliseconds
	Until             int64      `json:"until,omitempty"`   // end of the visibility timeout, in Unix milliseconds
	Indexes           uint16     `json:"places,omitempty"`  // bit i is set if the operation affects message i of the batch
	Charged           uint16     `json:"charged,omitempty"` // bit i is set if message i of the batch incurs a failed attempt
	Reported          uint16     `json:"told,omitempty"`    // bit i is set if the client failed or released message i of the batch
	Late              uint16     `json:"late,omitempty"`    // bit i is set if message i timed out; the failure counts once the batch is marked as received
	Ended             uint16     `json:"ended,omitempty"`
	DeliveryConfirmed bool       `json:"reached,omitempty"`
	From              int64      `json:"from,omitempty"` // earliest time of redelivery, in Unix milliseconds
	Reason            string     `json:"reason,omitempty"`
	Ranges            []Run      `json:"runs,omitempty"`
	Gen               uint32     `json:"gen,omitempty"`
	Floor             uint64     `json:"floor,omitempty"`
	Count             int        `json:"count,omitempty"` // failed delivery attempts of each message in Seqs
	TagFilter         *TagFilter `json:"labels,omitempty"`
	Longer            []Longer   `json:"longer,omitempty"`
	Pause             *Pause     `json:"pause,omitempty"`

	// Earlier versions reject unknown operations but ignore unknown fields, so the fields below extend existing operations.
	Purged     uint64    `json:"purged,omitempty"`      // the stream has deleted all messages up to this sequence number
	Unlimited  *bool     `json:"unlimited,omitempty"`   // true disables dead-lettering, false enables it, nil changes nothing
	Exempt     int       `json:"exempt,omitempty"`      // how many of the Count failures do not count towards dead-lettering
	Counters   *Counters `json:"tally,omitempty"`       // the group's totals of acknowledged, expired etc. messages after this operation, or nil
	Expected   []Run     `json:"expected,omitempty"`    // sequence ranges of redriven dead letters yet to be counted; see State.Expect
	Paced      int64     `json:"paced,omitempty"`       // time of the latest rate-limited delivery, in Unix milliseconds
	Grace      int64     `json:"grace,omitempty"`       // end of the messages' grace period, in Unix milliseconds; see gracePeriods
	GraceEnded []Run     `json:"grace_ended,omitempty"` // sequence ranges of messages whose grace period has ended
	Attempt    uint64    `json:"attempt,omitempty"`     // of the request that leased the batch; see attempts.go
	Repeated   bool      `json:"repeated,omitempty"`    // a retry of that request has received the batch, and restarted its timeout
	Lent       bool      `json:"lent,omitempty"`        // a timeout of the batch is no failed attempt; see State.Lend

	outcome Outcome // how the messages that this operation finishes are counted; only the totals in Counters are persisted
}

// Longer is the changed visibility deadline of one message of a batch.
type Longer struct {
	Index int   `json:"place"`
	Until int64 `json:"until"`
}

// Operation types (Op.Do), each with the fields of Op that it uses.
const (
	opSeek     = "begin"   // reset the group's read position; uses the Op fields Gen and Floor
	opSetTags  = "choose"  // set the group's tag filter; uses Op.TagFilter
	opPause    = "hold"    // pause delivery; uses Op.Pause
	opFinish   = "finish"  // mark sequence ranges as finished; uses the Op fields Ranges, Purged and Unlimited
	opLease    = "lease"   // deliver a batch; uses the Op fields Batch, At, Until, Seqs, Keys, Attempt, Lent
	opSettle   = "settle"  // acknowledge deliveries; uses the Op fields Batch, Indexes
	opRequeue  = "back"    // requeue deliveries; uses the Op fields Batch, Indexes, Charged, Reported, Late, From, Reason
	opExtend   = "extend"  // change visibility timeouts; uses the Op fields Batch, Indexes, Until, Repeated
	opReceived = "reached" // confirm that the client received a batch; uses the Op fields Batch, Reason
	// The next two operations appear in snapshots and in state migrated from earlier versions.
	opBatchState   = "handed" // restore a delivered batch; uses the Op fields of opLease, the bitmasks, and Reason (for Op.Late)
	opMessageState = "past"   // restore failure counts and delays; uses the Op fields Seqs, Keys, Count, Exempt, At, From, Reason
)

// Known reports whether this DMS version supports the operation type o.Do.
func (o Op) Known() bool {
	return slices.Contains([]string{opSeek, opSetTags, opPause, opFinish, opLease, opSettle, opRequeue, opExtend, opReceived, opBatchState, opMessageState}, o.Do)
}

func (s *State) do(o Op) {
	s.Apply(o)
	o.outcome = Unknown
	if last := len(s.ops) - 1; o.Do == opSettle && last >= 0 && s.ops[last].Do == opSettle && s.ops[last].Batch == o.Batch {
		s.ops[last].Indexes |= o.Indexes
		return
	}
	s.ops = append(s.ops, o)
}

// Unsaved returns the state changes made since the previous call, in order. The caller must persist them.
func (s *State) Unsaved() []Op {
	ops := s.withoutSettled(s.ops)
	s.ops = nil
	if len(s.skipped) > 0 {
		ops = append(ops, Op{Do: opFinish, Ranges: s.skipped})
		s.skipped = nil
	}
	if s.pacedUnsaved {
		ops, s.pacedUnsaved = append(ops, Op{Do: opFinish, Paced: s.paced}), false
	}
	s.ledger.appendTo(ops)
	return ops
}

// withoutSettled removes a batch's operations from ops if the batch was both leased and wholly settled since the last save.
// Only the sequences of such a batch need to be journaled, so it adds them to s.skipped.
func (s *State) withoutSettled(ops []Op) []Op {
	settled := make(map[uint64]bool)
	for _, o := range ops {
		if o.Do == opSettle && s.batches[o.Batch] == nil {
			settled[o.Batch] = true
		}
	}
	if len(settled) == 0 {
		return ops
	}
	whole := make(map[uint64]bool)
	return slices.DeleteFunc(ops, func(o Op) bool {
		// A missing batch does not prove that its messages are settled: a seek or its expiry also drops it.
		if o.Do == opLease && settled[o.Batch] && !slices.ContainsFunc(o.Seqs, func(seq uint64) bool { return !s.Done(seq) }) {
			whole[o.Batch] = true
			for _, seq := range o.Seqs {
				s.skipped.Add(seq, seq)
			}
		}
		return whole[o.Batch] && o.Batch != 0
	})
}

// Apply applies operation o to the group's state. It does not add o to the changes that Unsaved returns for storage.
func (s *State) Apply(o Op) {
	switch o.Do {
	case opSeek:
		if o.Gen != s.gen {
			s.ledger = s.ledger.afterSeek(o.Floor)
		}
		*s = State{
			ordered: s.ordered, perMessage: s.perMessage, limit: s.limit, started: true, tagFilter: s.tagFilter, pause: s.pause, thresholds: s.thresholds, ops: s.ops, gen: o.Gen, floor: o.Floor, read: o.Floor,
			delay: s.delay, unlimited: s.unlimited, now: s.now, ticket: s.ticket, retryOwed: s.retryOwed, peer: s.peer, redriven: s.redriven, ledger: s.ledger,
			backoff: s.backoff, paced: s.paced, pacedUnsaved: s.pacedUnsaved,
		}
		s.resetMaps()
		if s.peer != nil {
			s.peer.rescheduleKeys()
		}
	case opSetTags:
		s.tagFilter = *o.TagFilter
	case opPause:
		s.pause = *o.Pause
		s.timers.push(timer{s.pause.Until, 0, false}) // make the caller wake up and call Next when the pause ends
	case opFinish:
		s.paced = max(s.paced, o.Paced)
		for _, r := range o.Ranges {
			s.applyFinish(r, o.outcome)
		}
		if o.Purged > s.purged {
			s.countThrough(o.Purged, nil, o.outcome)
			s.applyPurged(o.Purged)
		}
		if o.Unlimited != nil {
			s.applyUnlimited(*o.Unlimited)
		}
		s.applyGraceEnded(o.GraceEnded)
	case opLease:
		s.applyLease(o, fullMask(len(o.Seqs)))
	case opBatchState:
		b := s.applyLease(o, o.Indexes)
		b.requeued, b.reported, b.late, b.received, b.lateReason = o.Ended, o.Reported, o.Late, o.DeliveryConfirmed, o.Reason
		for _, longer := range o.Longer {
			b.extend(1<<longer.Index, longer.Until)
		}
		s.recordIfEnded(b)
	case opMessageState:
		for i, seq := range o.Seqs {
			m := s.track(seq, keyAt(o, i))
			m.failures, m.firstDelivered, m.notBefore = o.Count, o.At, o.From
			s.setReason(m, o.Reason)
			s.grace.set(seq, o.Grace)
			m.exempt, m.strikes = o.Exempt, max(m.strikes, uint8(min(o.Count, promptStrikes+1)))
			s.recordRequeue(m, false)
			if m.batch == nil {
				s.makeAvailable(m)
			}
		}
	default:
		if b := s.batches[o.Batch]; b != nil {
			s.applyTo(b, o)
		}
	}
	s.ledger.apply(o)
}

// applyFinish settles a range of messages, including those in flight.
func (s *State) applyFinish(r Run, o Outcome) {
	if r[0] == r[1] || len(s.tracked) > 0 {
		for _, seq := range s.trackedIn(r) {
			b := s.tracked[seq].batch
			if s.untrack(seq); b != nil {
				s.recordIfEnded(b)
			}
		}
	}
	s.backlogs.remove(r)
	s.finish(r[0], r[1], o)
}

func (s *State) trackedIn(r Run) []uint64 {
	if r[1]-r[0] < uint64(len(s.tracked)) {
		var some []uint64
		for seq := r[0]; seq <= r[1]; seq++ {
			if s.tracked[seq] != nil {
				some = append(some, seq)
			}
		}
		return some
	}
	some := slices.DeleteFunc(slices.Collect(maps.Keys(s.tracked)), func(seq uint64) bool { return seq < r[0] || seq > r[1] })
	slices.Sort(some)
	return some
}

func (s *State) untrack(seq uint64) {
	m := s.tracked[seq]
	if m == nil {
		return
	}
	delete(s.tracked, seq)
	s.grace.set(seq, 0)
	s.window.reasons -= len(m.reason)
	if i, waits := slices.BinarySearch(s.ahead, seq); waits {
		s.ahead = slices.Delete(s.ahead, i, i+1)
	}
	if b := m.batch; b != nil {
		b.inFlight &^= 1 << slices.Index(b.seqs, seq)
		s.inFlight--
	}
	s.unlist(m)
	s.leaveKey(m)
}

func keyAt(o Op, i int) uint64 {
	if o.Keys == nil {
		return 0
	}
	return o.Keys[i]
}

func (s *State) applyLease(o Op, out uint16) *batch {
	s.started = true // a consume request that was already waiting can receive messages before Begin is called
	b := &batch{id: o.Batch, delivered: o.At, until: o.Until, seqs: o.Seqs, inFlight: out, received: o.DeliveryConfirmed, attempt: o.Attempt, repeated: o.Repeated, lent: o.Lent}
	for i, seq := range o.Seqs {
		if out&(1<<i) == 0 {
			continue
		}
		m := s.track(seq, keyAt(o, i))
		if s.unlist(m); s.ordered {
			s.occupyKey(m)
		}
		m.batch = b
		m.firstDelivered = cmp.Or(m.firstDelivered, o.At)
		s.inFlight++
	}
	s.batches[b.id] = b
	s.indexAttempt(b)
	s.timers.push(timer{b.nextTimer(), b.id, true})
	return b
}

func (s *State) applyTo(b *batch, o Op) {
	// Any acknowledgement, failure or extension proves that the client received the batch. Migrated batches are
	// excluded, because they combine deliveries to several clients.
	if b.id >= firstKnownBatch && (o.Do == opSettle || o.Do == opExtend || o.Reported != 0) {
		s.markReceived(b, b.lateReason)
	}
	switch o.Do {
	case opSettle:
		for i, seq := range b.seqs {
			if o.Indexes&(1<<i) != 0 && b.inFlight&(1<<i) != 0 {
				s.untrack(seq)
				s.finish(seq, seq, o.outcome)
			}
		}
	case opRequeue:
		b.requeued, b.reported, b.late = b.requeued|o.Indexes, b.reported|o.Reported, b.late|o.Late
		if o.Late != 0 {
			b.lateReason = o.Reason
		}
		for i, seq := range b.seqs {
			bit := uint16(1) << i
			if o.Indexes&b.inFlight&bit == 0 {
				continue
			}
			if seq <= s.purged {
				s.untrack(seq)
				s.finish(seq, seq, Unknown) // the message was already counted when it was purged
				continue
			}
			m := s.tracked[seq]
			s.leaveKey(m)
			s.recordRequeue(m, (o.Charged|o.Reported|o.Late)&bit != 0)
			b.inFlight &^= bit
			s.inFlight--
			m.notBefore = max(m.notBefore, o.From)
			s.grace.set(seq, o.Grace)
			if o.Charged&bit != 0 {
				s.countFailure(m, o.Reason)
			} else if m.failures == 0 {
				m.firstDelivered = 0 // the message never reached a client
			}
			s.makeAvailable(m)
		}
	case opExtend:
		if o.Repeated {
			b.until, b.repeated = o.Until, true
		} else {
			b.extend(o.Indexes, o.Until)
		}
		s.timers.push(timer{b.nextTimer(), b.id, true})
	case opReceived:
		s.markReceived(b, o.Reason)
	}
	if b.inFlight|b.requeued == 0 {
		s.dropAttempt(b)
		delete(s.batches, b.id) // all messages are acknowledged, so Done can respond to a repeated acknowledgement
	} else {
		s.recordIfEnded(b)
	}
}

// markReceived records that the client received a batch, and counts its earlier timeouts as failures.
func (s *State) markReceived(b *batch, reason string) {
	b.received = true
	for i, seq := range b.seqs {
		if m := s.tracked[seq]; b.late&(1<<i) != 0 && m != nil {
			s.countFailure(m, reason)
			if m.batch == nil {
				s.reschedule(m)
				s.checkFailures(m)
			}
		}
	}
	b.late = 0
}

func (s *State) countFailure(m *message, reason string) {
	m.failures++
	s.setReason(m, reason)
	s.lastFailure = Failure{s.now, reason}
}

func (b *batch) extend(places uint16, until int64) {
	if b.extended == nil {
		b.extended = make(map[int]int64)
	}
	for i := range b.seqs {
		if places&(1<<i) != 0 {
			b.extended[i] = until
		}
	}
}

// Snapshot returns operations that rebuild the current state.
func (s *State) Snapshot() []Op {
	ops := []Op{{Do: opSetTags, TagFilter: new(s.tagFilter)}}
	if s.started {
		ops = append(ops, Op{Do: opSeek, Gen: s.gen, Floor: s.floor})
	}
	if s.pause != (Pause{}) {
		ops = append(ops, Op{Do: opPause, Pause: new(s.pause)})
	}
	if len(s.settled) > 0 {
		ops = append(ops, Op{Do: opFinish, Ranges: slices.Clone(s.settled)})
	}
	for _, id := range slices.Sorted(maps.Keys(s.batches)) {
		b := s.batches[id]
		o := Op{Do: opBatchState, Batch: id, At: b.delivered, Until: b.until, Seqs: b.seqs, Indexes: b.inFlight, Ended: b.requeued, Reported: b.reported, Late: b.late, DeliveryConfirmed: b.received, Reason: b.lateReason}
		o.Keys, o.Attempt, o.Repeated = s.keysOf(b.seqs), b.attempt, b.repeated
		o.Lent = b.lent
		for _, index := range slices.Sorted(maps.Keys(b.extended)) {
			o.Longer = append(o.Longer, Longer{index, b.extended[index]})
		}
		ops = append(ops, o)
	}
	for _, seq := range slices.Sorted(maps.Keys(s.tracked)) {
		m := s.tracked[seq]
		if m.failures == 0 && m.notBefore == 0 {
			continue
		}
		state := m.state()
		state.Grace = s.grace.until[seq]
		ops = appendState(ops, state)
	}
	if s.purged > s.floor {
		ops = append(ops, Op{Do: opFinish, Purged: s.purged})
	}
	if s.unlimited {
		ops = append(ops, Op{Do: opFinish, Unlimited: new(true)})
	}
	if s.paced > 0 {
		ops = append(ops, Op{Do: opFinish, Paced: s.paced})
	}
	if s.ledger.open {
		ops = append(ops, Op{Do: opFinish, Counters: new(s.ledger.Counters), Expected: slices.Clone(s.ledger.expected)})
	}
	return ops
}

// state returns the operation that restores a message's failures and delay.
func (m *message) state() Op {
	o := Op{Do: opMessageState, Seqs: []uint64{m.seq}, Count: m.failures, Exempt: m.exempt, At: m.firstDelivered, From: m.notBefore, Reason: m.reason}
	if m.key != 0 {
		o.Keys = []uint64{m.key}
	}
	return o
}

// maxMerged limits the messages of one operation, which must fit into a journal page.
const maxMerged = 1000

// appendState adds a message's state to a snapshot. Consecutive messages that failed together share one operation and one reason.
func appendState(ops []Op, state Op) []Op {
	last := &ops[len(ops)-1]
	if last.Do != opMessageState || len(last.Seqs) == maxMerged || (last.Keys == nil) != (state.Keys == nil) || last.Count != state.Count ||
		last.Exempt != state.Exempt || last.At != state.At || last.From != state.From || last.Grace != state.Grace || last.Reason != state.Reason {
		return append(ops, state)
	}
	last.Seqs, last.Keys = append(last.Seqs, state.Seqs...), append(last.Keys, state.Keys...)
	return ops
}
