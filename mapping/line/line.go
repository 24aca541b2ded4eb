package line

import (
	"cmp"
	"slices"
)

// MaxKnown is how many messages a line remembers at most that are not done: those that are handed out, have
// failed, or wait behind others of their group key. Those that follow each other in a backlog count as one.
const MaxKnown = 120_000

// keepEnded is for how many milliseconds after its time a batch is remembered if part of it was not settled.
// Otherwise a node whose clock is behind could take its handles for good ones.
const keepEnded = 60_000

// Line is what one group has done with the messages of one stream. Times are in milliseconds since 1970.
type Line struct {
	ordered bool
	each    bool // see CountEach
	limit   int
	gen     uint32
	labels  Labels
	begun   bool
	pause   Pause

	delay     int64 // see SetDelay
	unlimited bool  // the journal says that dead-lettering is off

	backoff      func(failures int) int64 // see SetBackoff
	preferFresh  bool
	paced        int64 // see NotePaced
	pacedUnsaved bool

	now       int64 // of the latest Tick or Next
	lists     [listCount]unitHeap
	ring      keyRing
	ticket    int64 // the latest one issued
	retryOwed bool  // retries precede fresh units
	peer      *Line // see Link
	redriven  bool  // this is the redriven one of two linked lines

	lastFailure Failure

	crowding crowding
	backlogs backlogs
	window   window

	floor       uint64 // everything up to it is done
	done        Runs   // above the floor
	read        uint64 // everything up to it is done, known or in a backlog
	purged      uint64 // messages up to it are done, or in flight but no longer stored
	ahead       []uint64
	known       map[uint64]*message
	orderedKeys map[uint64]*orderedKey // of an ordered line, by key
	keyed       bool                   // messages have keys
	dying       []uint64
	batches     map[uint64]*batch
	ended       []*batch // with nothing in flight, oldest first
	moments     momentHeap
	keptMoments int // how many were left when they were pruned last
	out         int

	skipped Runs // done since the group does not want them, and not among the operations yet
	ops     []Op
	ledger  ledger
}

// Labels say which messages a group reads.
type Labels struct {
	// Chosen grows with each choice: a later one replaces an earlier one.
	Chosen uint32   `json:"chosen,omitempty"`
	Labels []string `json:"labels,omitempty"`
	All    bool     `json:"all,omitempty"` // a message needs all of them
}

// message is one that the line remembers, since it is not done.
type message struct {
	seq, key uint64
	in       *batch // in which it is handed out; nil is none
	from     int64  // not offered before
	due      int64  // likewise, since the queue delays all messages; whoever reads it knows that
	first    int64  // when it was first handed out
	failures int
	reason   string // of the last failure
	exempt   int    // failures from before dead-lettering was enabled
	stored   int64  // see NoteStored

	ticket  int64 // orders returned messages by when they became available; 0 if it was never returned
	rank    int64 // in its list
	index   int32 // in its unitHeap
	list    listID
	strikes uint8 // at most promptStrikes+1
}

// orderedKey has the messages of one group key, in an ordered line.
type orderedKey struct {
	head    *message // the unit that stands for the key; nil while the key is blocked
	waiting sortedSeqs
	out     sortedSeqs // those that are handed out, in order; until they are settled, no later ones are
}

// batch are messages that were handed out together.
type batch struct {
	id           uint64
	given, until int64
	extended     map[int]int64 // by place, until when the client has extended a delivery
	seqs         []uint64      // by place
	out          uint16        // places that are handed out, as bits; so are the next three
	ended        uint16        // those that went back to the group
	told         uint16        // those that the client has failed or released
	late         uint16        // those whose time has ended, and that count as failed if the batch has reached a client
	lateReason   string        // the reason for late
	withdrawn    uint16        // see Withdraw
	reached      bool
	keepUntil    int64 // see pruneEnded
}

// New returns the line of a group that has read nothing yet. An ordered line hands out no message of a group
// key while an earlier one of that key is handed out or has to be offered again.
func New(ordered bool) *Line {
	l := &Line{ordered: ordered, crowding: crowding{known: MaxKnown / 2, perKey: 200}}
	l.empty()
	return l
}

func (l *Line) empty() {
	l.known, l.orderedKeys, l.ring.byKey, l.batches = make(map[uint64]*message), make(map[uint64]*orderedKey), make(map[uint64]*ringKey), make(map[uint64]*batch)
}

// CountEach has each message count by itself. In an ordered line, a message that goes back is then offered again while
// later ones of its key are handed out. Each that is handed out counts, whether it reaches its client or not, and fails
// when its time ends.
func (l *Line) CountEach() {
	if l.each {
		return
	}
	l.each = true
	for _, m := range l.known {
		l.reschedule(m)
	}
}

// Ordered reports whether the line keeps the order of each group key.
func (l *Line) Ordered() bool { return l.ordered }

// Begin has the group read from the sequence on. All deliveries end, and all failures are forgotten.
func (l *Line) Begin(gen uint32, from uint64) {
	l.do(Op{Do: begin, Gen: gen, Floor: max(from, 1) - 1})
}

// Choose fixes the labels.
func (l *Line) Choose(c Labels) { l.do(Op{Do: choose, Labels: &c}) }

// Begun reports whether Begin was ever called, or something was handed out.
func (l *Line) Begun() bool { return l.begun }

// Pause says until when the line hands out nothing, and for which job.
type Pause struct {
	For   string `json:"for,omitempty"`
	Until int64  `json:"until,omitempty"`
}

// Hold pauses the line while a job moves messages. It returns false if another job has paused it. A pause that
// ends in the past lets the line go on.
func (l *Line) Hold(now int64, p Pause) bool {
	if l.pause.Until > now && l.pause.For != p.For {
		return false
	}
	if l.pause != p {
		l.do(Op{Do: hold, Pause: &p})
	}
	return true
}

// Held reports whether the line is paused.
func (l *Line) Held(now int64) bool { return l.pause.Until > now }

// SetLimit says after how many failures a message becomes a dead letter; 0 is never. When a limit replaces 0, earlier
// failures do not count towards it, except with CountEach: SQS compares the total receive count.
func (l *Line) SetLimit(n int) {
	if l.unlimited != (n == 0) && !l.each {
		l.do(Op{Do: finish, Unlimited: new(n == 0)})
	}
	if l.limit == n {
		return
	}
	l.limit = n
	l.dying = nil
	for _, m := range l.known {
		if m.in == nil && m.hasFailed() {
			l.reschedule(m)
			l.checkFailures(m)
		}
	}
	slices.Sort(l.dying)
}

func (l *Line) applyUnlimited(unlimited bool) {
	if l.unlimited && !unlimited {
		for _, m := range l.known {
			m.exempt = m.failures
			l.reschedule(m)
		}
	}
	l.unlimited = unlimited
}

// Gen is how often the position of the group was moved.
func (l *Line) Gen() uint32 { return l.gen }

// Chosen returns the labels.
func (l *Line) Chosen() Labels { return l.labels }

// Floor is the sequence up to which everything is done.
func (l *Line) Floor() uint64 { return l.floor }

// Out is how many messages are handed out.
func (l *Line) Out() int { return l.out }

// Done reports whether the message is done.
func (l *Line) Done(seq uint64) bool { return seq <= l.floor || l.done.Has(seq) }

// DoneFrom is how many sequences above the floor are done, from the given one on.
func (l *Line) DoneFrom(first uint64) uint64 { return l.done.Count(first) }

// LastKnown is the last sequence of which the line knows something.
func (l *Line) LastKnown() uint64 {
	top := max(l.read, l.floor)
	if n := len(l.done); n > 0 {
		top = max(top, l.done[n-1][1])
	}
	if n := len(l.ahead); n > 0 {
		top = max(top, l.ahead[n-1])
	}
	return top
}

// GiveMoreTime extends all deliveries, at most to their whole time from now on.
func (l *Line) GiveMoreTime(now, more int64) {
	for _, b := range l.batches {
		if b.out != 0 {
			b.until = max(b.until, min(b.until+more, now+b.until-b.given))
			l.moments.push(moment{b.nextMoment(), b.id, true})
		}
	}
}

// KnownFrom is how many messages the line remembers from the sequence on, and how many of them are handed out.
func (l *Line) KnownFrom(first uint64) (known, out int) {
	if first = max(first, l.purged+1); first <= l.floor+1 {
		return len(l.known) + int(l.backlogs.messages), l.out
	}
	known = int(l.backlogs.from(first))
	for seq, m := range l.known {
		if seq < first {
			continue
		}
		known++
		if m.in != nil {
			out++
		}
	}
	return known, out
}

// Hidden is how many messages wait that are not offered before a later time.
func (l *Line) Hidden(now int64) (n int) {
	for _, m := range l.known {
		if m.in == nil && m.offeredFrom() > now {
			n++
		}
	}
	return n
}

// KeyWaits reports whether messages of the group key that were read wait to be handed out in their order.
func (l *Line) KeyWaits(key uint64) bool {
	k := l.orderedKeys[key]
	return k != nil && len(k.waiting) > 0
}

// Keyed reports whether messages have group keys.
func (l *Line) Keyed() bool { return l.keyed }

// Full reports whether the line remembers as many messages as it may.
func (l *Line) Full() bool {
	return l.AtLimit() || l.Tracked() >= l.Room()
}

// AtLimit reports whether the line would be full with any room.
func (l *Line) AtLimit() bool {
	return len(l.known)+l.backlogs.runs >= MaxKnown || l.backlogs.messages >= MaxBacklog
}

// View is what others may know of a message that is not done.
type View struct {
	Seq      uint64 `json:"seq"`
	Until    int64  `json:"until,omitempty"` // of one that is handed out
	Failures int    `json:"failures,omitempty"`
}

// Views returns the messages that are handed out or have failed, in order, and what is done above the floor.
func (l *Line) Views() (all []View, done Runs) {
	for _, m := range l.known {
		if m.in == nil && m.failures == 0 {
			continue
		}
		v := View{Seq: m.seq, Failures: m.failures}
		if m.in != nil {
			v.Until = m.in.ends(slices.Index(m.in.seqs, m.seq))
		}
		all = append(all, v)
	}
	slices.SortFunc(all, func(a, b View) int { return cmp.Compare(a.Seq, b.Seq) })
	return all, slices.Clone(l.done)
}

func (l *Line) remember(seq, key uint64) *message {
	m := l.known[seq]
	if m == nil {
		m = &message{seq: seq, key: key}
		l.keyed = l.keyed || key != 0
		l.known[seq] = m
		if seq > l.read {
			i, _ := slices.BinarySearch(l.ahead, seq)
			l.ahead = slices.Insert(l.ahead, i, seq)
		}
	}
	return m
}

// makeAvailable has a message handed out when its turn comes.
func (l *Line) makeAvailable(m *message) {
	m.in = nil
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
	if l.dies(m) {
		l.dying = append(l.dying, m.seq)
	}
}

// offeredFrom is when the message can be handed out first.
func (m *message) offeredFrom() int64 {
	if m.ticket != 0 {
		return m.from
	}
	return m.due
}

func (l *Line) dies(m *message) bool { return l.limit > 0 && m.failures-m.exempt >= l.limit }

func (l *Line) orderedKey(key uint64) *orderedKey {
	n := l.orderedKeys[key]
	if n == nil {
		n = &orderedKey{}
		l.orderedKeys[key] = n
	}
	return n
}

// canFollow reports whether a message of the key can be handed out, as far as the others that are handed out go.
func (l *Line) canFollow(k *orderedKey, seq uint64) bool {
	return len(k.out) == 0 || l.each && seq < k.out[0]
}

// waitingBefore is how many messages of the key wait that come before the sequence.
func (k *orderedKey) waitingBefore(seq uint64) int {
	n, _ := slices.BinarySearch(k.waiting, seq)
	return n
}

// occupyKey records that a message of an ordered line is in flight.
func (l *Line) occupyKey(m *message) {
	k := l.orderedKey(m.key)
	k.waiting.remove(m.seq)
	k.out.add(m.seq)
	l.keyChanged(m.key, k)
}

// leaveKey removes a message from those of its key.
func (l *Line) leaveKey(m *message) {
	k := l.orderedKeys[m.key]
	if k == nil {
		return
	}
	if m.in != nil {
		k.out.remove(m.seq)
	} else {
		k.waiting.remove(m.seq)
	}
	l.keyChanged(m.key, k)
}

// Waits reports whether the message is known, and not handed out.
func (l *Line) Waits(seq uint64) bool {
	m := l.known[seq]
	return m != nil && m.in == nil
}
