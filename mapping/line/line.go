package line

import (
	"cmp"
	"slices"
)

// MaxKnown limits the unsettled messages that a Line tracks in memory: those that are in flight, have failed, or wait
// behind others with the same group key. A consecutive range in a key's backlog counts as one.
const MaxKnown = 120_000

// keepEnded is how many milliseconds a partly unacknowledged batch is kept after its visibility deadline. Otherwise a
// node with a slow clock could accept its expired receipt handles.
const keepEnded = 60_000

// Line is the state of one consumer group in one stream: settled ranges, in-flight messages and failure counts. Times
// are Unix milliseconds.
type Line struct {
	ordered    bool
	perMessage bool // SQS semantics; see CountEach
	limit      int
	gen        uint32
	tagFilter  Labels
	begun      bool
	pause      Pause

	delay     int64 // delivery delay in milliseconds; see SetDelay
	unlimited bool  // dead-lettering is disabled, according to the journal

	backoff      func(failures int) int64 // redelivery delay after a timeout; see SetBackoff
	preferFresh  bool
	paced        int64 // time of the latest rate-limited delivery
	pacedUnsaved bool

	now       int64 // time passed to the latest Tick or Next
	lists     [listCount]messageHeap
	ring      keyRing
	ticket    int64 // counter that orders requeued messages; the latest value issued
	retryOwed bool  // the next batch takes retries before never-delivered messages
	peer      *Line // the same group's state for its redriven or live messages; see Link
	redriven  bool  // this Line tracks redriven messages, and peer tracks the live ones

	lastFailure Failure

	thresholds backlogThresholds
	backlogs   backlogs
	window     window

	floor       uint64 // all messages up to this sequence are settled
	settled     Runs   // settled ranges above floor
	read        uint64 // read position: all messages up to it are settled, tracked or in a key's backlog
	purged      uint64 // messages up to this sequence are settled, or in flight but no longer stored
	ahead       []uint64
	tracked     map[uint64]*message
	orderedKeys map[uint64]*orderedKey // state of each group key; FIFO only
	keyed       bool                   // a message with a group key has been seen
	exhausted   []uint64
	batches     map[uint64]*batch
	ended       []*batch // batches with nothing in flight, oldest first
	timers      timerHeap
	keptTimers  int // size of the timer heap after the last pruning
	inFlight    int

	skipped Runs // ranges that were settled without delivery and are not journaled yet
	ops     []Op
	ledger  ledger
}

// Labels is a consumer group's tag filter.
type Labels struct {
	// Chosen is the filter's revision. A higher revision replaces a lower one.
	Chosen uint32   `json:"chosen,omitempty"`
	Labels []string `json:"labels,omitempty"`
	All    bool     `json:"all,omitempty"` // a message must have all tags, not just one
}

// message is the tracked state of an unsettled message.
type message struct {
	seq, key       uint64
	batch          *batch // the batch in which the message is in flight, or nil
	notBefore      int64  // earliest time of redelivery
	due            int64  // end of the queue-wide delivery delay; not journaled, but recomputed on reading
	firstDelivered int64  // time of the first delivery
	failures       int
	reason         string // reason for the last failure
	exempt         int    // failures from before dead-lettering was enabled
	stored         int64  // when the message was stored; 0 if unknown

	ticket  int64 // orders requeued messages by when they became available; 0 if never requeued
	rank    int64 // sort key within the message's scheduler list
	index   int32 // position in the messageHeap that holds the message
	list    listID
	strikes uint8 // count of failures, releases and timeouts, capped at promptStrikes+1
}

// orderedKey holds the waiting and in-flight messages of one FIFO group key.
type orderedKey struct {
	head     *message // the message that represents the key in the scheduler; nil while the key is blocked
	waiting  sortedSeqs
	inFlight sortedSeqs // in-flight messages, which block the key's later messages until they are settled
}

// batch is a set of messages that were delivered together.
type batch struct {
	id               uint64
	delivered, until int64
	extended         map[int]int64 // visibility deadlines that the client has changed, by index in the batch
	seqs             []uint64      // message sequences, by index in the batch
	inFlight         uint16        // bitmask of the messages in flight
	requeued         uint16        // bitmask of the requeued messages
	reported         uint16        // bitmask of the messages that the client failed or released
	late             uint16        // bitmask of timeouts that count as failures once the client is known to have received the batch
	lateReason       string        // failure reason for the timeouts in late
	withdrawn        uint16        // bitmask of the deliveries that Withdraw ended
	received         bool
	keepUntil        int64 // when pruneEnded may drop the finished batch
}

// New returns the state of a consumer group that has read nothing yet. If ordered is set (FIFO), a message is not
// delivered while an earlier one with the same group key is in flight or awaits redelivery.
func New(ordered bool) *Line {
	l := &Line{ordered: ordered, thresholds: backlogThresholds{tracked: MaxKnown / 2, perKey: 200}}
	l.resetMaps()
	return l
}

func (l *Line) resetMaps() {
	l.tracked, l.orderedKeys, l.ring.byKey, l.batches = make(map[uint64]*message), make(map[uint64]*orderedKey), make(map[uint64]*ringKey), make(map[uint64]*batch)
}

// CountEach enables SQS semantics, which treat each message independently of its batch. In a FIFO group, a requeued
// message can then be redelivered while later ones of its key are in flight. Every visibility timeout counts as a
// failed attempt, whether or not the client received the message.
func (l *Line) CountEach() {
	if l.perMessage {
		return
	}
	l.perMessage = true
	for _, m := range l.tracked {
		l.reschedule(m)
	}
}

// Ordered reports whether messages are delivered in FIFO order within each group key.
func (l *Line) Ordered() bool { return l.ordered }

// Begin seeks the group to sequence from, in generation gen. It ends all deliveries and resets all failure counts.
func (l *Line) Begin(gen uint32, from uint64) {
	l.do(Op{Do: opSeek, Gen: gen, Floor: max(from, 1) - 1})
}

// Choose sets the group's tag filter.
func (l *Line) Choose(c Labels) { l.do(Op{Do: opSetTags, Labels: &c}) }

// Begun reports whether Begin was ever called or a message was ever delivered.
func (l *Line) Begun() bool { return l.begun }

// Pause suspends delivery until a given time, on behalf of the job named in For.
type Pause struct {
	For   string `json:"for,omitempty"`
	Until int64  `json:"until,omitempty"`
}

// Hold pauses delivery while a job moves messages. It returns false if another job holds the pause. A pause that ends
// in the past resumes delivery.
func (l *Line) Hold(now int64, p Pause) bool {
	if l.pause.Until > now && l.pause.For != p.For {
		return false
	}
	if l.pause != p {
		l.do(Op{Do: opPause, Pause: &p})
	}
	return true
}

// Held reports whether delivery is paused.
func (l *Line) Held(now int64) bool { return l.pause.Until > now }

// SetLimit sets the number of failed attempts after which a message is dead-lettered; 0 means never. When a limit
// replaces 0, earlier failures do not count towards it, except with CountEach, because SQS compares the total receive
// count.
func (l *Line) SetLimit(n int) {
	if l.unlimited != (n == 0) && !l.perMessage {
		l.do(Op{Do: opFinish, Unlimited: new(n == 0)})
	}
	if l.limit == n {
		return
	}
	l.limit = n
	l.exhausted = nil
	for _, m := range l.tracked {
		if m.batch == nil && m.hasFailed() {
			l.reschedule(m)
			l.checkFailures(m)
		}
	}
	slices.Sort(l.exhausted)
}

func (l *Line) applyUnlimited(unlimited bool) {
	if l.unlimited && !unlimited {
		for _, m := range l.tracked {
			m.exempt = m.failures
			l.reschedule(m)
		}
	}
	l.unlimited = unlimited
}

// Gen returns the group's generation, which each seek increments.
func (l *Line) Gen() uint32 { return l.gen }

// Chosen returns the group's tag filter.
func (l *Line) Chosen() Labels { return l.tagFilter }

// Floor returns the sequence up to which all messages are settled.
func (l *Line) Floor() uint64 { return l.floor }

// Out returns the number of in-flight messages.
func (l *Line) Out() int { return l.inFlight }

// Done reports whether a message is settled.
func (l *Line) Done(seq uint64) bool { return seq <= l.floor || l.settled.Has(seq) }

// DoneFrom counts the messages that were settled out of order (above Floor) and have a sequence of at least first.
func (l *Line) DoneFrom(first uint64) uint64 { return l.settled.Count(first) }

// LastKnown returns the highest sequence that has been read, settled or replayed from the journal.
func (l *Line) LastKnown() uint64 {
	top := max(l.read, l.floor)
	if n := len(l.settled); n > 0 {
		top = max(top, l.settled[n-1][1])
	}
	if n := len(l.ahead); n > 0 {
		top = max(top, l.ahead[n-1])
	}
	return top
}

// GiveMoreTime extends all visibility timeouts by more milliseconds, but to no later than their full duration from now.
func (l *Line) GiveMoreTime(now, more int64) {
	for _, b := range l.batches {
		if b.inFlight != 0 {
			b.until = max(b.until, min(b.until+more, now+b.until-b.delivered))
			l.timers.push(timer{b.nextTimer(), b.id, true})
		}
	}
}

// KnownFrom counts the tracked unsettled messages with a sequence of at least first, and how many of them are in
// flight.
func (l *Line) KnownFrom(first uint64) (known, out int) {
	if first = max(first, l.purged+1); first <= l.floor+1 {
		return len(l.tracked) + int(l.backlogs.messages), l.inFlight
	}
	known = int(l.backlogs.countFrom(first))
	for seq, m := range l.tracked {
		if seq < first {
			continue
		}
		known++
		if m.batch != nil {
			out++
		}
	}
	return known, out
}

// Hidden returns the number of waiting messages whose delay has not ended.
func (l *Line) Hidden(now int64) (n int) {
	for _, m := range l.tracked {
		if m.batch == nil && m.deliverableAt() > now {
			n++
		}
	}
	return n
}

// KeyWaits reports whether any tracked message of a FIFO group key awaits delivery.
func (l *Line) KeyWaits(key uint64) bool {
	k := l.orderedKeys[key]
	return k != nil && len(k.waiting) > 0
}

// Keyed reports whether any message so far has had a group key.
func (l *Line) Keyed() bool { return l.keyed }

// Full reports whether the limit on tracked messages is reached, so that no more should be read.
func (l *Line) Full() bool {
	return l.AtLimit() || l.Tracked() >= l.Room()
}

// AtLimit reports whether a hard limit (MaxKnown or MaxBacklog) is reached, so that raising the capacity with SetRoom
// would not help.
func (l *Line) AtLimit() bool {
	return len(l.tracked)+l.backlogs.runs >= MaxKnown || l.backlogs.messages >= MaxBacklog
}

// View is the externally visible state of an unsettled message.
type View struct {
	Seq      uint64 `json:"seq"`
	Until    int64  `json:"until,omitempty"` // visibility deadline; 0 unless the message is in flight
	Failures int    `json:"failures,omitempty"`
}

// Views returns the in-flight and failed messages in sequence order, and the settled ranges above Floor.
func (l *Line) Views() (all []View, done Runs) {
	for _, m := range l.tracked {
		if m.batch == nil && m.failures == 0 {
			continue
		}
		v := View{Seq: m.seq, Failures: m.failures}
		if m.batch != nil {
			v.Until = m.batch.deadline(slices.Index(m.batch.seqs, m.seq))
		}
		all = append(all, v)
	}
	slices.SortFunc(all, func(a, b View) int { return cmp.Compare(a.Seq, b.Seq) })
	return all, slices.Clone(l.settled)
}

func (l *Line) track(seq, key uint64) *message {
	m := l.tracked[seq]
	if m == nil {
		m = &message{seq: seq, key: key}
		l.keyed = l.keyed || key != 0
		l.tracked[seq] = m
		if seq > l.read {
			i, _ := slices.BinarySearch(l.ahead, seq)
			l.ahead = slices.Insert(l.ahead, i, seq)
		}
	}
	return m
}

// makeAvailable schedules a message for delivery, or for dead-lettering if it has exhausted its attempts.
func (l *Line) makeAvailable(m *message) {
	m.batch = nil
	switch {
	case !l.ordered:
		l.enlist(m)
	case m.seq <= l.read:
		k := l.orderedKey(m.key)
		k.waiting.add(m.seq)
		l.keyChanged(m.key, k)
	}
	l.checkFailures(m)
}

func (l *Line) checkFailures(m *message) {
	if l.isExhausted(m) {
		l.exhausted = append(l.exhausted, m.seq)
	}
}

// deliverableAt returns the earliest time at which the message can be delivered.
func (m *message) deliverableAt() int64 {
	if m.ticket != 0 {
		return m.notBefore
	}
	return m.due
}

func (l *Line) isExhausted(m *message) bool { return l.limit > 0 && m.failures-m.exempt >= l.limit }

func (l *Line) orderedKey(key uint64) *orderedKey {
	n := l.orderedKeys[key]
	if n == nil {
		n = &orderedKey{}
		l.orderedKeys[key] = n
	}
	return n
}

// canFollow reports whether the in-flight messages of a FIFO key allow message seq to be delivered.
func (l *Line) canFollow(k *orderedKey, seq uint64) bool {
	return len(k.inFlight) == 0 || l.perMessage && seq < k.inFlight[0]
}

// waitingBefore returns the number of the key's waiting messages with a sequence below seq.
func (k *orderedKey) waitingBefore(seq uint64) int {
	n, _ := slices.BinarySearch(k.waiting, seq)
	return n
}

// occupyKey moves a message from the waiting set of its FIFO key to the in-flight set.
func (l *Line) occupyKey(m *message) {
	k := l.orderedKey(m.key)
	k.waiting.remove(m.seq)
	k.inFlight.add(m.seq)
	l.keyChanged(m.key, k)
}

// leaveKey removes a message from the waiting or in-flight set of its FIFO key.
func (l *Line) leaveKey(m *message) {
	k := l.orderedKeys[m.key]
	if k == nil {
		return
	}
	if m.batch != nil {
		k.inFlight.remove(m.seq)
	} else {
		k.waiting.remove(m.seq)
	}
	l.keyChanged(m.key, k)
}

// Waits reports whether a message is tracked, unsettled and not in flight.
func (l *Line) Waits(seq uint64) bool {
	m := l.tracked[seq]
	return m != nil && m.batch == nil
}
