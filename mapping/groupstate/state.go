package groupstate

import (
	"cmp"
	"slices"
)

// MaxKnown limits the unsettled messages that a State tracks in memory: those that are in flight, have failed, or wait.
// Consecutive waiting messages of one group key that are kept as a single range of sequences count as one.
const MaxKnown = 120_000

// keepEnded is how many milliseconds a partly unacknowledged batch is kept after its visibility deadline. Otherwise a node
// with a slow clock could accept the batch's expired receipt handles.
const keepEnded = 60_000

// State is the state of one consumer group in one stream: settled ranges, in-flight messages and failure counts.
type State struct {
	ordered    bool   // messages of one group key are delivered in order (FIFO)
	perMessage bool   // treat each message independently of its batch, as SQS does; see CountEach
	limit      int    // failed attempts after which a message is dead-lettered; 0 means never
	gen        uint32 // grows with each reset of the read position
	tagFilter  TagFilter
	started    bool
	pause      Pause

	delay     int64 // milliseconds between storing a message and its first delivery; see SetDelay
	unlimited bool  // the persisted state has no limit on delivery attempts, so dead-lettering is disabled

	backoff      func(failures int) int64 // returns the redelivery delay after a visibility timeout, in milliseconds; may be nil
	paced        int64                    // time of the latest delivery under the group's rate limit, in Unix milliseconds
	pacedUnsaved bool

	now       int64 // time passed to the latest Tick or Next, in Unix milliseconds
	lists     [listCount]messageHeap
	ring      keyRing
	ticket    int64  // last position in the retry order that was assigned to a requeued message
	retryOwed bool   // retries were passed over, so the next batch takes them before never-delivered messages
	peer      *State // the group's other State, or nil: one tracks queue messages, the other redriven dead letters
	redriven  bool   // this State tracks redriven dead letters rather than the queue's own messages

	lastFailure Failure

	thresholds backlogThresholds
	backlogs   backlogs
	window     window

	floor       uint64    // the group has finished with all messages up to this sequence number
	settled     SeqRanges // sequence ranges above floor that the group has finished with
	read        uint64    // sequence number up to which the stream's messages have been read into this State
	purged      uint64    // the stream has deleted all messages up to this sequence number; some may still be in flight
	ahead       []uint64  // tracked sequences beyond read, which are known only from the journal; sorted
	tracked     map[uint64]*message
	orderedKeys map[uint64]*orderedKey // waiting and in-flight messages by group key hash; FIFO groups only
	keyed       bool                   // a message with a group key has been seen
	exhausted   []uint64               // messages that have used up their attempts, and await dead-lettering
	grace       gracePeriods
	batches     map[uint64]*batch
	attempts    map[uint64]*batch // batches in flight, by attempt; see attempts.go
	ended       []*batch          // batches with nothing in flight, oldest first
	timers      timerHeap
	keptTimers  int // number of timers that remained when pruneTimers last removed obsolete ones
	inFlight    int

	skipped SeqRanges // sequence ranges of finished messages that Unsaved has yet to return for storage
	ops     []Op
	ledger  ledger
}

// message is the in-memory delivery state of a message that the consumer group has not finished with.
type message struct {
	seq, key       uint64
	batch          *batch // the batch in which the message is in flight, or nil
	notBefore      int64  // earliest time of redelivery, in Unix milliseconds; 0 if unrestricted
	due            int64  // end of the queue's delivery delay for this message, in Unix milliseconds, or 0; recomputed, not persisted
	firstDelivered int64  // time of the first delivery, in Unix milliseconds; 0 if never delivered
	failures       int
	reason         string // reason for the last failure
	exempt         int    // number of failures from before dead-lettering was enabled; the attempt limit ignores them
	stored         int64  // when the message was stored in the stream, in Unix milliseconds; 0 if unknown

	ticket  int64 // place in the retry order (lower became available earlier); 0 if the message was never requeued
	rank    int64 // sort key in the message's heap: the due time if delayed, the place in the retry order if retried, else 0
	index   int32 // position in the messageHeap that holds the message
	list    listID
	strikes uint8 // number of failures, releases and timeouts, at most promptStrikes+1; strikes lower the message's priority

	undelayed bool // the queue's delivery delay does not apply; recomputed, not persisted
}

// orderedKey holds the waiting and in-flight messages of one FIFO group key.
type orderedKey struct {
	head     *message // the key's next message to deliver; nil if none waits or the key is blocked
	waiting  sortedSeqs
	inFlight sortedSeqs // sequence numbers of the key's in-flight messages, which block its later messages
}

// batch is a set of messages that were delivered together.
type batch struct {
	id               uint64
	delivered, until int64
	extended         map[int]int64 // visibility deadlines (Unix milliseconds) changed by the client, by message index in the batch
	seqs             []uint64      // message sequences, by index in the batch
	inFlight         uint16        // bit i is set if message i of the batch is in flight
	requeued         uint16        // bit i is set if message i of the batch was requeued
	reported         uint16        // bit i is set if message i of the batch was reported as failed, or released, by the client
	late             uint16        // bit i is set if message i timed out; the failure counts once the batch is marked as received
	lateReason       string        // failure reason for the timeouts in the late mask
	withdrawn        uint16        // bit i is set if message i of the batch was removed by Withdraw while in flight
	received         bool          // the batch has reached its client, so its timeouts count as failed attempts
	repeated         bool          // a retry of the attempt has also received the batch
	lent             bool          // a timeout is no failed attempt
	attempt          uint64        // 0 if the request had none
	keepUntil        int64         // when the finished batch may be dropped from memory, in Unix milliseconds; 0 while in flight
}

// New returns the state of a consumer group that has read nothing yet. If ordered is set (FIFO), a message is not
// delivered while an earlier one with the same group key is in flight or awaits redelivery.
func New(ordered bool) *State {
	s := &State{ordered: ordered, thresholds: backlogThresholds{tracked: MaxKnown / 2, perKey: 200}}
	s.resetMaps()
	return s
}

func (s *State) resetMaps() {
	s.tracked, s.orderedKeys, s.ring.byKey, s.batches = make(map[uint64]*message), make(map[uint64]*orderedKey), make(map[uint64]*ringKey), make(map[uint64]*batch)
	s.attempts = make(map[uint64]*batch)
}

// CountEach enables SQS semantics, which treat each message independently of its batch. In a FIFO group, a requeued
// message can then be redelivered while later ones of its key are in flight. Every visibility timeout counts as a
// failed attempt, whether or not the client received the message.
func (s *State) CountEach() {
	if s.perMessage {
		return
	}
	s.perMessage = true
	for _, m := range s.tracked {
		s.reschedule(m)
	}
}

// Ordered reports whether messages are delivered in FIFO order within each group key.
func (s *State) Ordered() bool { return s.ordered }

// Begin resets the group's read position, so that delivery starts at sequence from. gen is the group's new generation, which
// counts such resets. Begin ends all deliveries, and clears all failure counts.
func (s *State) Begin(gen uint32, from uint64) {
	s.do(Op{Do: opSeek, Gen: gen, Floor: max(from, 1) - 1})
}

// Started reports whether the consumer group has a read position: Begin has set one, or a message has been delivered.
func (s *State) Started() bool { return s.started }

// Pause suspends a group's deliveries. For identifies the job that requested it.
type Pause struct {
	For   string `json:"for,omitempty"`
	Until int64  `json:"until,omitempty"`
}

// Hold pauses the group's deliveries until p.Until, while the job p.For moves messages. A time in the past resumes them. It
// returns false while another job's pause is active.
func (s *State) Hold(now int64, p Pause) bool {
	if s.pause.Until > now && s.pause.For != p.For {
		return false
	}
	if s.pause != p {
		s.do(Op{Do: opPause, Pause: &p})
	}
	return true
}

// Held reports whether delivery is paused (see Hold) at now, in Unix milliseconds.
func (s *State) Held(now int64) bool { return s.pause.Until > now }

// SetLimit sets the number of failed attempts after which a message is dead-lettered; 0 means never. When the limit changes
// from 0, earlier failures do not count towards it. They do count in a group with SQS semantics, because SQS compares the total
// receive count.
func (s *State) SetLimit(n int) {
	if s.unlimited != (n == 0) && !s.perMessage {
		s.do(Op{Do: opFinish, Unlimited: new(n == 0)})
	}
	if s.limit == n {
		return
	}
	s.limit = n
	s.exhausted = nil
	for _, m := range s.tracked {
		if m.batch == nil && m.hasFailed() {
			s.reschedule(m)
			s.checkFailures(m)
		}
	}
	slices.Sort(s.exhausted)
}

func (s *State) applyUnlimited(unlimited bool) {
	if s.unlimited && !unlimited {
		for _, m := range s.tracked {
			m.exempt = m.failures
			s.reschedule(m)
		}
	}
	s.unlimited = unlimited
}

// Gen returns the consumer group's generation: a counter that grows each time the group's read position is reset.
func (s *State) Gen() uint32 { return s.gen }

// Floor returns the sequence number up to which all messages are settled (acknowledged or otherwise finished).
func (s *State) Floor() uint64 { return s.floor }

// Out returns the number of in-flight messages.
func (s *State) Out() int { return s.inFlight }

// Done reports whether message seq is settled (acknowledged or otherwise finished).
func (s *State) Done(seq uint64) bool { return seq <= s.floor || s.settled.Has(seq) }

// DoneFrom counts the messages that were settled out of order, that is, after a message that is still pending. It ignores those
// before sequence first.
func (s *State) DoneFrom(first uint64) uint64 { return s.settled.Count(first) }

// LastKnown returns the highest sequence that was read, is settled, or is known from the journal.
func (s *State) LastKnown() uint64 {
	top := max(s.read, s.floor)
	if n := len(s.settled); n > 0 {
		top = max(top, s.settled[n-1][1])
	}
	if n := len(s.ahead); n > 0 {
		top = max(top, s.ahead[n-1])
	}
	return top
}

// GiveMoreTime postpones the deadline of every in-flight batch by more, but not beyond a whole visibility timeout from now.
func (s *State) GiveMoreTime(now, more int64) {
	for _, b := range s.batches {
		if b.inFlight != 0 {
			b.until = max(b.until, min(b.until+more, now+b.until-b.delivered))
			s.timers.push(timer{b.nextTimer(), b.id, true})
		}
	}
}

// KnownFrom counts the unsettled messages in memory from sequence first on, and those of them that are in flight.
func (s *State) KnownFrom(first uint64) (known, out int) {
	if first = max(first, s.purged+1); first <= s.floor+1 {
		return len(s.tracked) + int(s.backlogs.messages), s.inFlight
	}
	known = int(s.backlogs.countFrom(first))
	for seq, m := range s.tracked {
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

// Hidden counts the waiting messages whose delivery delay, or whose retry delay, has not ended.
func (s *State) Hidden(now int64) (delayed, retrying int) {
	for _, m := range s.tracked {
		switch {
		case m.batch != nil || m.deliverableAt() <= now:
		case m.ticket == 0:
			delayed++
		default:
			retrying++
		}
	}
	return delayed, retrying
}

// KeyWaits reports whether a FIFO group holds a message in memory that has the given group key hash and awaits delivery.
func (s *State) KeyWaits(key uint64) bool {
	k := s.orderedKeys[key]
	return k != nil && len(k.waiting) > 0
}

// Keyed reports whether any message that s has seen so far had a group key (like an SQS MessageGroupId).
func (s *State) Keyed() bool { return s.keyed }

// Full reports whether the state has reached its capacity. The caller should then stop reading.
func (s *State) Full() bool {
	return s.AtLimit() || s.Tracked() >= s.Capacity()
}

// AtLimit reports whether the state has reached MaxKnown or MaxBacklog, so that a higher capacity would not help.
func (s *State) AtLimit() bool {
	return len(s.tracked)+s.backlogs.runs >= MaxKnown || s.backlogs.messages >= MaxBacklog
}

// View is the delivery state of an in-flight or failed message, as State.Views reports it.
type View struct {
	Seq      uint64 `json:"seq"`
	Until    int64  `json:"until,omitempty"` // visibility deadline in Unix milliseconds; 0 unless the message is in flight
	Failures int    `json:"failures,omitempty"`
}

// Views returns the in-flight and failed messages in order, and the settled ranges above the floor.
func (s *State) Views() (all []View, done SeqRanges) {
	for _, m := range s.tracked {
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
	return all, slices.Clone(s.settled)
}

func (s *State) track(seq, key uint64) *message {
	m := s.tracked[seq]
	if m == nil {
		m = &message{seq: seq, key: key}
		s.keyed = s.keyed || key != 0
		s.tracked[seq] = m
		if seq > s.read {
			i, _ := slices.BinarySearch(s.ahead, seq)
			s.ahead = slices.Insert(s.ahead, i, seq)
		}
	}
	return m
}

// makeAvailable schedules a message for delivery, or for dead-lettering if it has exhausted its attempts.
func (s *State) makeAvailable(m *message) {
	m.batch = nil
	switch {
	case !s.ordered:
		s.enlist(m)
	case m.seq <= s.read:
		k := s.orderedKey(m.key)
		k.waiting.add(m.seq)
		s.keyChanged(m.key, k)
	}
	s.checkFailures(m)
}

func (s *State) checkFailures(m *message) {
	if s.isExhausted(m) {
		s.exhausted = append(s.exhausted, m.seq)
	}
}

// deliverableAt returns the end of the message's delay, or 0 if it has none.
func (m *message) deliverableAt() int64 {
	if m.ticket != 0 {
		return m.notBefore
	}
	return m.due
}

func (s *State) isExhausted(m *message) bool { return s.limit > 0 && m.failures-m.exempt >= s.limit }

func (s *State) orderedKey(key uint64) *orderedKey {
	n := s.orderedKeys[key]
	if n == nil {
		n = &orderedKey{}
		s.orderedKeys[key] = n
	}
	return n
}

// canFollow reports whether a message of key k may be delivered: none of the key's messages is in flight or, with SQS
// semantics, only later ones are.
func (s *State) canFollow(k *orderedKey, seq uint64) bool {
	return len(k.inFlight) == 0 || s.perMessage && seq < k.inFlight[0]
}

func (k *orderedKey) waitingBefore(seq uint64) int {
	n, _ := slices.BinarySearch(k.waiting, seq)
	return n
}

// occupyKey moves a message from the waiting set of its FIFO key to the in-flight set.
func (s *State) occupyKey(m *message) {
	k := s.orderedKey(m.key)
	k.waiting.remove(m.seq)
	k.inFlight.add(m.seq)
	s.keyChanged(m.key, k)
}

// leaveKey removes a message from the waiting or in-flight set of its FIFO key.
func (s *State) leaveKey(m *message) {
	k := s.orderedKeys[m.key]
	if k == nil {
		return
	}
	if m.batch != nil {
		k.inFlight.remove(m.seq)
	} else {
		k.waiting.remove(m.seq)
	}
	s.keyChanged(m.key, k)
}

// Waits reports whether message seq is held in memory and is waiting: neither finished nor in flight.
func (s *State) Waits(seq uint64) bool {
	m := s.tracked[seq]
	return m != nil && m.batch == nil
}
