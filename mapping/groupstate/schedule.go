package groupstate

// The scheduler decides which messages are delivered next. It orders all deliverable messages of a non-FIFO group, or the
// first message of each deliverable key of a FIFO group. A message gets a "strike" when it fails, is released or times out.
//
// A batch is filled from three lists, in this order: prompt (few strikes, or newly redriven), fresh (never delivered) and
// retry (the rest). If a batch took fresh messages and left all retries waiting, the next batch takes retries before fresh
// messages. The order is not stored: it is rebuilt from the saved failures and sequence numbers.

// listID identifies a list of waiting messages.
type listID uint8

const (
	unlisted listID = iota
	prompt          // list of messages to deliver first: newly redriven, or requeued only a few times; ordered by sequence
	fresh           // list of never-delivered messages; ordered by sequence if FIFO, otherwise round-robin by key
	retry           // list of requeued messages that have lost their priority, in the order in which they became available
	delayed         // list of messages whose delay has not ended; ordered by due time
	listCount
)

// promptStrikes is how many strikes a message may have and still precede fresh ones. With CountEach, it may have none.
const promptStrikes = 3

// Next returns up to limit messages to deliver, in order. They stay scheduled until they are passed to Lease.
func (l *State) Next(now int64, limit int) []uint64 {
	if l.retryOwed {
		return l.nextFrom(now, limit, prompt, retry, fresh)
	}
	return l.nextFrom(now, limit, prompt, fresh, retry)
}

// nextFrom is Next for the given lists of waiting messages. It returns nil if delivery is paused or no message is ready.
func (l *State) nextFrom(now int64, limit int, order ...listID) []uint64 {
	if l.Held(now) {
		return nil
	}
	l.prepare(now, limit)
	peer := l.peer != nil && !l.peer.Held(now) && !l.BlocksPeer()
	if peer {
		l.peer.prepare(now, limit)
	}
	var seqs []uint64
	for _, id := range order {
		if len(seqs) >= limit || peer && l.peerLeads(id) {
			break
		}
		if l.has(id) {
			if seqs == nil {
				seqs = make([]uint64, 0, limit)
			}
			seqs = l.fill(seqs, id, limit)
		}
		if peer && id != retry && l.peer.has(id) {
			break
		}
	}
	return seqs
}

// prepare ends the delays that are over, and refills from the backlogs, for a batch of up to limit messages.
func (l *State) prepare(now int64, limit int) {
	l.now = now
	l.endDelays(now)
	l.refillFromBacklogs(limit)
}

func (l *State) has(id listID) bool {
	return len(l.lists[id]) > 0 || id == fresh && len(l.ring.byKey) > 0
}

// fill appends the deliverable messages of a list, until seqs has limit elements.
func (l *State) fill(seqs []uint64, id listID, limit int) []uint64 {
	if id == fresh && !l.ordered {
		return l.ring.fill(seqs, limit)
	}
	for m := range l.lists[id].ascending {
		seqs = append(seqs, m.seq)
		if k := l.orderedKeys[m.key]; k != nil {
			for _, seq := range k.waiting[1:] {
				if n := l.tracked[seq]; len(seqs) == limit || n.deliverableAt() > l.now || l.isExhausted(n) || !l.canFollow(k, seq) {
					break
				}
				seqs = append(seqs, seq)
			}
		}
		if len(seqs) == limit {
			break
		}
	}
	return seqs
}

// advance updates the round-robin order and retryOwed for messages that are about to be delivered.
func (l *State) advance(seqs []uint64) {
	var took [listCount]bool
	for _, seq := range seqs {
		m := l.tracked[seq]
		if took[m.list] = true; m.list == fresh && !l.ordered {
			l.ring.moveToBack(m.key)
		}
	}
	l.retryOwed = (l.retryOwed || took[fresh]) && !took[retry] && l.retriesWait()
	if l.peer != nil {
		l.peer.retryOwed = l.retryOwed
	}
}

func (l *State) retriesWait() bool { return l.has(retry) || l.peer != nil && l.peer.has(retry) }

// NeedsFresh reports whether retries are waiting while no never-delivered message is ready. The caller should then read more
// messages from the stream, or retries alone would fill the next batches.
func (l *State) NeedsFresh() bool { return l.retriesWait() && !l.has(fresh) }

// reschedule updates the delivery order after the state of message m has changed. It repositions m or m's FIFO key.
func (l *State) reschedule(m *message) {
	if !l.ordered {
		l.enlist(m)
	} else if k := l.orderedKeys[m.key]; k != nil {
		l.scheduleKey(m.key, k)
	}
}

func (l *State) rescheduleKeys() {
	for key, k := range l.orderedKeys {
		l.scheduleKey(key, k)
	}
}

// scheduleKey schedules the first waiting message of a FIFO key, or unschedules it if the key is blocked.
func (l *State) scheduleKey(key uint64, k *orderedKey) {
	var head *message
	if len(k.waiting) > 0 && l.canFollow(k, k.waiting[0]) && !l.peerBlocks(key) {
		head = l.tracked[k.waiting[0]]
	}
	if k.head != nil && k.head != head {
		l.unlist(k.head)
	}
	if k.head = head; head != nil {
		l.enlist(head)
	}
}

// keyChanged reschedules a FIFO key, also in l.peer, after one of its messages was added, removed or delivered.
func (l *State) keyChanged(key uint64, k *orderedKey) {
	l.scheduleKey(key, k)
	if len(k.waiting)+len(k.inFlight) == 0 {
		delete(l.orderedKeys, key)
	}
	if l.peer != nil {
		if other := l.peer.orderedKeys[key]; other != nil {
			l.peer.scheduleKey(key, other)
		}
	}
}

// classify returns the list in which a message belongs, and its rank there.
func (l *State) classify(m *message) (listID, int64) {
	switch {
	case m.batch != nil || l.isExhausted(m):
		return unlisted, 0
	case m.deliverableAt() > l.now:
		return delayed, m.deliverableAt()
	case m.ticket == 0 && !l.redriven:
		return fresh, 0
	case l.limit == GiveUpOnly:
		if !m.hasFailed() {
			return prompt, 0
		}
	case m.strikes == 0 || m.strikes <= promptStrikes && !l.perMessage:
		return prompt, 0
	}
	return retry, m.ticket
}

func (l *State) enlist(m *message) {
	id, rank := l.classify(m)
	if id == m.list && rank == m.rank {
		return
	}
	l.unlist(m)
	switch m.list, m.rank = id, rank; {
	case id == fresh && !l.ordered:
		l.ring.add(m)
	case id != unlisted:
		l.lists[id].add(m)
	}
}

func (l *State) unlist(m *message) {
	switch {
	case m.list == fresh && !l.ordered:
		l.ring.remove(m)
	case m.list != unlisted:
		l.lists[m.list].remove(m)
	}
	m.list, m.rank = unlisted, 0
}

// endDelays makes the messages deliverable that are due by a time, which must not be after l.now.
func (l *State) endDelays(by int64) {
	for l.has(delayed) && l.lists[delayed][0].rank <= by {
		m := l.lists[delayed][0]
		if m.ticket != 0 {
			m.ticket = l.nextTicket()
		}
		l.enlist(m)
	}
}

// recordRequeue moves a message to the back of the retry order after a strike. Otherwise it stays ahead of the one that failed.
func (l *State) recordRequeue(m *message, strike bool) {
	if strike {
		m.strikes = min(m.strikes, promptStrikes) + 1
	}
	if strike || m.ticket == 0 {
		m.ticket = l.nextTicket()
	}
}

func (l *State) nextTicket() int64 {
	if l.peer != nil {
		l.ticket = max(l.ticket, l.peer.ticket)
	}
	l.ticket++
	return l.ticket
}

// OutOfTurn records that a client responded to message seq, but skipped an earlier one of its key in the batch. That one gets a strike, or
// a client that always skips it would receive the same batch forever.
func (l *State) OutOfTurn(id, seq uint64) {
	if m := l.firstOfKey(id, seq); m != nil && m.seq != seq {
		l.recordRequeue(m, true)
	}
}
