package line

// Link schedules a group's live messages together with its redriven messages. Afterwards, Next returns messages from at
// most one of the two Lines: the one whose next message has priority. In a FIFO group, a redriven message waits for the
// in-flight messages of its key, and blocks that key's live messages until it is settled. The caller must read all
// redriven messages before calling live.Next.
func Link(live, redriven *Line) {
	if live.peer == redriven {
		return
	}
	live.peer, redriven.peer = redriven, live
	redriven.redriven, redriven.retryOwed = true, live.retryOwed
	for _, m := range redriven.tracked {
		redriven.reschedule(m)
	}
	live.rescheduleKeys()
}

// BlocksPeer reports whether l tracks the redriven messages of a FIFO group and has no capacity to read more. Unread
// redriven messages could have any key, so the caller must not deliver live messages while some may exist. Next
// therefore stops yielding to live messages.
func (l *Line) BlocksPeer() bool { return l.redriven && l.ordered && l.Full() }

// peerLeads reports whether the linked Line (see Link) has the highest-priority message in the given scheduler list.
func (l *Line) peerLeads(id listID) bool {
	switch {
	case !l.peer.has(id):
		return false
	case !l.has(id):
		return true
	case id == retry && l.lists[id][0].rank != l.peer.lists[id][0].rank:
		return l.peer.lists[id][0].rank < l.lists[id][0].rank
	}
	return l.peer.redriven
}

// peerBlocks reports whether a FIFO key is blocked by messages with the same key in the linked Line (see Link).
func (l *Line) peerBlocks(key uint64) bool {
	if l.peer == nil {
		return false
	}
	k := l.peer.orderedKeys[key]
	return k != nil && (l.peer.redriven || len(k.inFlight) > 0)
}

// correctKey sets the key of a message that is known from the journal and has not been read yet. Earlier versions journal redriven
// messages without their keys.
func (l *Line) correctKey(seq, key uint64) {
	m := l.tracked[seq]
	if m == nil || m.key == key || !l.ordered {
		return
	}
	l.leaveKey(m)
	m.key, l.keyed = key, l.keyed || key != 0
	if m.batch != nil && seq > l.purged {
		l.occupyKey(m)
	}
}
