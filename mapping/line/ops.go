package line

import (
	"maps"
	"slices"
)

// Op is something that a line has done. Whoever applies all operations in their order gets the same line, but for
// what it had read and not handed out.
type Op struct {
	Do      string   `json:"do"`
	Batch   uint64   `json:"batch,omitempty"`
	Seqs    []uint64 `json:"seqs,omitempty"`
	Keys    []uint64 `json:"keys,omitempty"`    // of the messages, if one has any
	At      int64    `json:"at,omitempty"`      // when it was handed out
	Until   int64    `json:"until,omitempty"`   // when its time ends
	Places  uint16   `json:"places,omitempty"`  // in the batch, as bits, as are the next ones
	Charged uint16   `json:"charged,omitempty"` // failures that count
	Told    uint16   `json:"told,omitempty"`    // that the client has told
	Late    uint16   `json:"late,omitempty"`    // that count once the batch is known to have reached a client
	Ended   uint16   `json:"ended,omitempty"`
	Reached bool     `json:"reached,omitempty"`
	From    int64    `json:"from,omitempty"` // when it is offered again
	Reason  string   `json:"reason,omitempty"`
	Runs    []Run    `json:"runs,omitempty"`
	Gen     uint32   `json:"gen,omitempty"`
	Floor   uint64   `json:"floor,omitempty"`
	Count   int      `json:"count,omitempty"` // of failures
	Labels  *Labels  `json:"labels,omitempty"`
	Longer  []Longer `json:"longer,omitempty"`
	Pause   *Pause   `json:"pause,omitempty"`

	// Earlier versions reject unknown operations but ignore unknown fields, so these extend existing operations.
	Purged    uint64 `json:"purged,omitempty"`    // see Line.Purged
	Unlimited *bool  `json:"unlimited,omitempty"` // dead-lettering was disabled or enabled
	Exempt    int    `json:"exempt,omitempty"`    // failures in Count that do not count towards the limit
	Tally     *Tally `json:"tally,omitempty"`     // the counts after this operation
	Expected  []Run  `json:"expected,omitempty"`  // see Line.Expect
	Paced     int64  `json:"paced,omitempty"`     // see Line.NotePaced

	outcome Outcome // of the messages that it settles; replay finds it in Tally
}

// Longer is another time for a place of a batch.
type Longer struct {
	Place int   `json:"place"`
	Until int64 `json:"until"`
}

// What can be done.
const (
	begin   = "begin"   // Gen, Floor
	choose  = "choose"  // Labels
	hold    = "hold"    // Pause
	finish  = "finish"  // Runs, Purged, Unlimited
	lease   = "lease"   // Batch, At, Until, Seqs, Keys
	settle  = "settle"  // Batch, Places
	back    = "back"    // Batch, Places, Charged, Told, Late, From, Reason
	extend  = "extend"  // Batch, Places, Until
	reached = "reached" // Batch, Reason
	// These two are in snapshots, and in what is taken over from earlier versions.
	batchState   = "handed" // as lease, with what has become of its places, and the Reason of Late
	messageState = "past"   // Seqs, Keys, Count, Exempt, At, From, Reason
)

// Known reports whether this version knows the operation.
func (o Op) Known() bool {
	return slices.Contains([]string{begin, choose, hold, finish, lease, settle, back, extend, reached, batchState, messageState}, o.Do)
}

func (l *Line) do(o Op) {
	l.Apply(o)
	o.outcome = Unknown
	if last := len(l.ops) - 1; o.Do == settle && last >= 0 && l.ops[last].Do == settle && l.ops[last].Batch == o.Batch {
		l.ops[last].Places |= o.Places
		return
	}
	l.ops = append(l.ops, o)
}

// Unsaved returns what the line has done since it was last called, in order.
func (l *Line) Unsaved() []Op {
	ops := l.withoutSettled(l.ops)
	l.ops = nil
	if len(l.skipped) > 0 {
		ops = append(ops, Op{Do: finish, Runs: l.skipped})
		l.skipped = nil
	}
	if l.pacedUnsaved {
		ops, l.pacedUnsaved = append(ops, Op{Do: finish, Paced: l.paced}), false
	}
	l.ledger.appendTo(ops)
	return ops
}

// withoutSettled leaves out batches that were handed out and settled since the last call. It is enough to store
// that their messages are done.
func (l *Line) withoutSettled(ops []Op) []Op {
	settled := make(map[uint64]bool)
	for _, o := range ops {
		if o.Do == settle && l.batches[o.Batch] == nil {
			settled[o.Batch] = true
		}
	}
	if len(settled) == 0 {
		return ops
	}
	whole := make(map[uint64]bool)
	return slices.DeleteFunc(ops, func(o Op) bool {
		// A batch is also forgotten when the group moves, and some time after it has ended.
		if o.Do == lease && settled[o.Batch] && !slices.ContainsFunc(o.Seqs, func(seq uint64) bool { return !l.Done(seq) }) {
			whole[o.Batch] = true
			for _, seq := range o.Seqs {
				l.skipped.Add(seq, seq)
			}
		}
		return whole[o.Batch] && o.Batch != 0
	})
}

// Apply does what an operation says.
func (l *Line) Apply(o Op) {
	switch o.Do {
	case begin:
		if o.Gen != l.gen {
			l.ledger = l.ledger.afterSeek(o.Floor)
		}
		*l = Line{
			ordered: l.ordered, each: l.each, limit: l.limit, begun: true, labels: l.labels, pause: l.pause, crowding: l.crowding, ops: l.ops, gen: o.Gen, floor: o.Floor, read: o.Floor,
			delay: l.delay, unlimited: l.unlimited, now: l.now, ticket: l.ticket, retryOwed: l.retryOwed, peer: l.peer, redriven: l.redriven, ledger: l.ledger,
			backoff: l.backoff, preferFresh: l.preferFresh, paced: l.paced, pacedUnsaved: l.pacedUnsaved,
		}
		l.empty()
		if l.peer != nil {
			l.peer.rescheduleKeys()
		}
	case choose:
		l.labels = *o.Labels
	case hold:
		l.pause = *o.Pause
		l.moments.push(moment{l.pause.Until, 0, false}) // Next finds out what can be handed out then
	case finish:
		l.paced = max(l.paced, o.Paced)
		for _, r := range o.Runs {
			l.applyFinish(r, o.outcome)
		}
		if o.Purged > l.purged {
			l.countThrough(o.Purged, nil, o.outcome)
			l.applyPurged(o.Purged)
		}
		if o.Unlimited != nil {
			l.applyUnlimited(*o.Unlimited)
		}
	case lease:
		l.applyLease(o, allPlaces(len(o.Seqs)))
	case batchState:
		b := l.applyLease(o, o.Places)
		b.ended, b.told, b.late, b.reached, b.lateReason = o.Ended, o.Told, o.Late, o.Reached, o.Reason
		for _, longer := range o.Longer {
			b.extend(1<<longer.Place, longer.Until)
		}
		l.noteIfEnded(b)
	case messageState:
		for i, seq := range o.Seqs {
			m := l.remember(seq, keyAt(o, i))
			m.failures, m.first, m.from = o.Count, o.At, o.From
			l.setReason(m, o.Reason)
			m.exempt, m.strikes = o.Exempt, max(m.strikes, uint8(min(o.Count, promptStrikes+1)))
			l.noteReturn(m, false)
			if m.in == nil {
				l.makeAvailable(m)
			}
		}
	default:
		if b := l.batches[o.Batch]; b != nil {
			l.applyTo(b, o)
		}
	}
	l.ledger.apply(o)
}

// applyFinish takes messages as done, also those that are handed out.
func (l *Line) applyFinish(r Run, o Outcome) {
	if r[0] == r[1] || len(l.known) > 0 {
		for _, seq := range l.knownIn(r) {
			b := l.known[seq].in
			if l.forget(seq); b != nil {
				l.noteIfEnded(b)
			}
		}
	}
	l.backlogs.remove(r)
	l.finish(r[0], r[1], o)
}

func (l *Line) knownIn(r Run) []uint64 {
	if r[1]-r[0] < uint64(len(l.known)) {
		var some []uint64
		for seq := r[0]; seq <= r[1]; seq++ {
			if l.known[seq] != nil {
				some = append(some, seq)
			}
		}
		return some
	}
	some := slices.DeleteFunc(slices.Collect(maps.Keys(l.known)), func(seq uint64) bool { return seq < r[0] || seq > r[1] })
	slices.Sort(some)
	return some
}

// forget drops a message that is done.
func (l *Line) forget(seq uint64) {
	m := l.known[seq]
	if m == nil {
		return
	}
	delete(l.known, seq)
	l.window.reasons -= len(m.reason)
	if i, waits := slices.BinarySearch(l.ahead, seq); waits {
		l.ahead = slices.Delete(l.ahead, i, i+1)
	}
	if b := m.in; b != nil {
		b.out &^= 1 << slices.Index(b.seqs, seq)
		l.out--
	}
	l.unlist(m)
	l.leaveKey(m)
}

func keyAt(o Op, i int) uint64 {
	if o.Keys == nil {
		return 0
	}
	return o.Keys[i]
}

func (l *Line) applyLease(o Op, out uint16) *batch {
	l.begun = true // a poll may have waited since before Begin
	b := &batch{id: o.Batch, given: o.At, until: o.Until, seqs: o.Seqs, out: out, reached: o.Reached}
	for i, seq := range o.Seqs {
		if out&(1<<i) == 0 {
			continue
		}
		m := l.remember(seq, keyAt(o, i))
		if l.unlist(m); l.ordered {
			l.occupyKey(m)
		}
		m.in = b
		if m.first == 0 {
			m.first = o.At
		}
		l.out++
	}
	l.batches[b.id] = b
	l.moments.push(moment{b.nextMoment(), b.id, true})
	return b
}

func (l *Line) applyTo(b *batch, o Op) {
	// A client that settles or extends something has got the batch. What earlier versions have handed out is in one
	// batch here, though it is with several clients.
	if b.id >= firstKnownBatch && (o.Do == settle || o.Do == extend || o.Told != 0) {
		l.clientHas(b, b.lateReason)
	}
	switch o.Do {
	case settle:
		for i, seq := range b.seqs {
			if o.Places&(1<<i) != 0 && b.out&(1<<i) != 0 {
				l.forget(seq)
				l.finish(seq, seq, o.outcome)
			}
		}
	case back:
		b.ended, b.told, b.late = b.ended|o.Places, b.told|o.Told, b.late|o.Late
		if o.Late != 0 {
			b.lateReason = o.Reason
		}
		for i, seq := range b.seqs {
			bit := uint16(1) << i
			if o.Places&b.out&bit == 0 {
				continue
			}
			if seq <= l.purged {
				l.forget(seq)
				l.finish(seq, seq, Unknown) // counted with the purge
				continue
			}
			m := l.known[seq]
			l.leaveKey(m)
			l.noteReturn(m, (o.Charged|o.Told|o.Late)&bit != 0)
			b.out &^= bit
			l.out--
			m.from = max(m.from, o.From)
			if o.Charged&bit != 0 {
				l.charge(m, o.Reason)
			} else if m.failures == 0 {
				m.first = 0 // it reached no client
			}
			l.makeAvailable(m)
		}
	case extend:
		b.extend(o.Places, o.Until)
		l.moments.push(moment{b.nextMoment(), b.id, true})
	case reached:
		l.clientHas(b, o.Reason)
	}
	if b.out|b.ended == 0 {
		delete(l.batches, b.id) // all settled by their own handles, which is known without it
	} else {
		l.noteIfEnded(b)
	}
}

// clientHas notes that a batch has reached its client: deliveries whose time is over count as failed now.
func (l *Line) clientHas(b *batch, reason string) {
	b.reached = true
	for i, seq := range b.seqs {
		if m := l.known[seq]; b.late&(1<<i) != 0 && m != nil {
			l.charge(m, reason)
			if m.in == nil {
				l.reschedule(m)
				l.checkFailures(m)
			}
		}
	}
	b.late = 0
}

func (l *Line) charge(m *message, reason string) {
	m.failures++
	l.setReason(m, reason)
	l.lastFailure = Failure{l.now, reason}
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

// Snapshot returns operations that make the line as it is.
func (l *Line) Snapshot() []Op {
	ops := []Op{{Do: choose, Labels: new(l.labels)}}
	if l.begun {
		ops = append(ops, Op{Do: begin, Gen: l.gen, Floor: l.floor})
	}
	if l.pause != (Pause{}) {
		ops = append(ops, Op{Do: hold, Pause: new(l.pause)})
	}
	if len(l.done) > 0 {
		ops = append(ops, Op{Do: finish, Runs: slices.Clone(l.done)})
	}
	for _, id := range slices.Sorted(maps.Keys(l.batches)) {
		b := l.batches[id]
		o := Op{Do: batchState, Batch: id, At: b.given, Until: b.until, Seqs: b.seqs, Places: b.out, Ended: b.ended, Told: b.told, Late: b.late, Reached: b.reached, Reason: b.lateReason}
		for i, seq := range b.seqs {
			if m := l.known[seq]; m != nil && m.key != 0 {
				if o.Keys == nil {
					o.Keys = make([]uint64, len(b.seqs))
				}
				o.Keys[i] = m.key
			}
		}
		for _, place := range slices.Sorted(maps.Keys(b.extended)) {
			o.Longer = append(o.Longer, Longer{place, b.extended[place]})
		}
		ops = append(ops, o)
	}
	for _, seq := range slices.Sorted(maps.Keys(l.known)) {
		m := l.known[seq]
		if m.failures == 0 && m.from == 0 {
			continue
		}
		ops = appendState(ops, m.state())
	}
	if l.purged > l.floor {
		ops = append(ops, Op{Do: finish, Purged: l.purged})
	}
	if l.unlimited {
		ops = append(ops, Op{Do: finish, Unlimited: new(true)})
	}
	if l.paced > 0 {
		ops = append(ops, Op{Do: finish, Paced: l.paced})
	}
	if l.ledger.open {
		ops = append(ops, Op{Do: finish, Tally: new(l.ledger.Tally), Expected: slices.Clone(l.ledger.expected)})
	}
	return ops
}

// state returns the operation that restores a message's failures and delay.
func (m *message) state() Op {
	o := Op{Do: messageState, Seqs: []uint64{m.seq}, Count: m.failures, Exempt: m.exempt, At: m.first, From: m.from, Reason: m.reason}
	if m.key != 0 {
		o.Keys = []uint64{m.key}
	}
	return o
}
