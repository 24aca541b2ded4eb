package groupstate

// The scheduler decides which messages are delivered next. It orders all deliverable messages of a non-FIFO group, or the
// first message of each deliverable key of a FIFO group. A message gets a "strike" when it fails, is released or times out.
//
// A batch is filled from three lists, in this order: prompt (few strikes, or newly redriven), fresh (never delivered) and
// retry (the rest). If a batch took fresh messages and left all retries waiting, the next batch takes retries before fresh
// messages. The order is not stored: it is rebuilt from the saved failures and sequence numbers.

// listID identifies one of the lists into which a state sorts its waiting messages by delivery priority.
type listID uint8

const (
	unlisted listID = iota
	prompt          // list of messages to deliver first: newly redriven, or requeued only a few times; ordered by sequence
	fresh           // list of never-delivered messages; ordered by sequence if FIFO, otherwise round-robin by key
	retry           // list of requeued messages that have lost their priority, in the order in which they became available
	delayed         // list of messages whose delay has not ended; ordered by due time
	listCount
)

// promptStrikes is how many failures, releases or timeouts a message may have and still be redelivered ahead of new messages.
// In a group with SQS semantics, a message loses that priority with the first one.
const promptStrikes = 3

// Next returns up to limit messages to deliver, in order. They stay scheduled until they are passed to Lease.
func (s *State) Next(now int64, limit int) []uint64 {
	if s.retryOwed {
		return s.nextFrom(now, limit, prompt, retry, fresh)
	}
	return s.nextFrom(now, limit, prompt, fresh, retry)
}

// nextFrom returns up to limit messages to deliver, from the given lists in their order. It returns nil if delivery is paused
// or no message is ready.
func (s *State) nextFrom(now int64, limit int, order ...listID) []uint64 {
	if s.Held(now) {
		return nil
	}
	s.prepare(now, limit)
	peer := s.peer != nil && !s.peer.Held(now) && !s.BlocksPeer()
	if peer {
		s.peer.prepare(now, limit)
	}
	var seqs []uint64
	for _, id := range order {
		if len(seqs) >= limit || peer && s.peerLeads(id) {
			break
		}
		if s.has(id) {
			if seqs == nil {
				seqs = make([]uint64, 0, limit)
			}
			seqs = s.fill(seqs, id, limit)
		}
		if peer && id != retry && s.peer.has(id) {
			break
		}
	}
	return seqs
}

// prepare readies the state for selecting a batch of up to limit messages. It ends the delays that are over, and gives entries
// to waiting messages that were kept only as sequence ranges.
func (s *State) prepare(now int64, limit int) {
	s.now = now
	s.endDelays(now)
	s.refillFromBacklogs(limit)
}

func (s *State) has(id listID) bool {
	return len(s.lists[id]) > 0 || id == fresh && len(s.ring.byKey) > 0
}

// fill appends the deliverable messages of a list, until seqs has limit elements.
func (s *State) fill(seqs []uint64, id listID, limit int) []uint64 {
	if id == fresh && !s.ordered {
		return s.ring.fill(seqs, limit)
	}
	for m := range s.lists[id].ascending {
		seqs = append(seqs, m.seq)
		if k := s.orderedKeys[m.key]; k != nil {
			for _, seq := range k.waiting[1:] {
				if n := s.tracked[seq]; len(seqs) == limit || n.deliverableAt() > s.now || s.isExhausted(n) || !s.canFollow(k, seq) {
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

// advance updates the fairness state for messages that are about to be delivered: the round-robin order of keys, and whether
// retries go first next time.
func (s *State) advance(seqs []uint64) {
	var took [listCount]bool
	for _, seq := range seqs {
		m := s.tracked[seq]
		if took[m.list] = true; m.list == fresh && !s.ordered {
			s.ring.moveToBack(m.key)
		}
	}
	s.retryOwed = (s.retryOwed || took[fresh]) && !took[retry] && s.retriesWait()
	if s.peer != nil {
		s.peer.retryOwed = s.retryOwed
	}
}

func (s *State) retriesWait() bool { return s.has(retry) || s.peer != nil && s.peer.has(retry) }

// NeedsFresh reports whether retries are waiting while no never-delivered message is ready. The caller should then read more
// messages from the stream, or retries alone would fill the next batches.
func (s *State) NeedsFresh() bool { return s.retriesWait() && !s.has(fresh) }

// reschedule updates the delivery order after the state of message m has changed. It repositions m or m's FIFO key.
func (s *State) reschedule(m *message) {
	if !s.ordered {
		s.enlist(m)
	} else if k := s.orderedKeys[m.key]; k != nil {
		s.scheduleKey(m.key, k)
	}
}

func (s *State) rescheduleKeys() {
	for key, k := range s.orderedKeys {
		s.scheduleKey(key, k)
	}
}

// scheduleKey schedules the first waiting message of a FIFO key, or unschedules it if the key is blocked.
func (s *State) scheduleKey(key uint64, k *orderedKey) {
	var head *message
	if len(k.waiting) > 0 && s.canFollow(k, k.waiting[0]) && !s.peerBlocks(key) {
		head = s.tracked[k.waiting[0]]
	}
	if k.head != nil && k.head != head {
		s.unlist(k.head)
	}
	if k.head = head; head != nil {
		s.enlist(head)
	}
}

// keyChanged reschedules a FIFO key, also in s.peer, after one of its messages was added, removed or delivered.
func (s *State) keyChanged(key uint64, k *orderedKey) {
	s.scheduleKey(key, k)
	if len(k.waiting)+len(k.inFlight) == 0 {
		delete(s.orderedKeys, key)
	}
	if s.peer != nil {
		if other := s.peer.orderedKeys[key]; other != nil {
			s.peer.scheduleKey(key, other)
		}
	}
}

// classify returns the list of waiting messages in which m belongs, and its sort key there. Messages with equal sort keys are
// ordered by sequence. The list is unlisted if m is in flight or has exhausted its attempts.
func (s *State) classify(m *message) (listID, int64) {
	switch {
	case m.batch != nil || s.isExhausted(m):
		return unlisted, 0
	case m.deliverableAt() > s.now:
		return delayed, m.deliverableAt()
	case m.ticket == 0 && !s.redriven:
		return fresh, 0
	case s.limit == GiveUpOnly:
		if !m.hasFailed() {
			return prompt, 0
		}
	case m.strikes == 0 || m.strikes <= promptStrikes && !s.perMessage:
		return prompt, 0
	}
	return retry, m.ticket
}

func (s *State) enlist(m *message) {
	id, rank := s.classify(m)
	if id == m.list && rank == m.rank {
		return
	}
	s.unlist(m)
	switch m.list, m.rank = id, rank; {
	case id == fresh && !s.ordered:
		s.ring.add(m)
	case id != unlisted:
		s.lists[id].add(m)
	}
}

func (s *State) unlist(m *message) {
	switch {
	case m.list == fresh && !s.ordered:
		s.ring.remove(m)
	case m.list != unlisted:
		s.lists[m.list].remove(m)
	}
	m.list, m.rank = unlisted, 0
}

// endDelays makes the messages deliverable that are due by a time, which must not be after s.now.
func (s *State) endDelays(by int64) {
	for s.has(delayed) && s.lists[delayed][0].rank <= by {
		m := s.lists[delayed][0]
		if m.ticket != 0 {
			m.ticket = s.nextTicket()
		}
		s.enlist(m)
	}
}

// recordRequeue updates the position of a requeued message in the retry order. strike means that it failed, was released or
// timed out, and it then moves to the back. Otherwise it keeps its position, ahead of the message that caused the requeue.
func (s *State) recordRequeue(m *message, strike bool) {
	if strike {
		m.strikes = min(m.strikes, promptStrikes) + 1
	}
	if strike || m.ticket == 0 {
		m.ticket = s.nextTicket()
	}
}

func (s *State) nextTicket() int64 {
	if s.peer != nil {
		s.ticket = max(s.ticket, s.peer.ticket)
	}
	s.ticket++
	return s.ticket
}

// OutOfTurn records that a client responded to message seq of batch id, but skipped an earlier message of that batch with the
// same key. The skipped message loses priority as if it had failed. Otherwise a client that always skips it would receive the
// same batch forever.
func (s *State) OutOfTurn(id, seq uint64) {
	if m := s.firstOfKey(id, seq); m != nil && m.seq != seq {
		s.recordRequeue(m, true)
	}
}
