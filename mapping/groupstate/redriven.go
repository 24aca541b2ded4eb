package groupstate

// Link joins the scheduling of a consumer group's two States: live tracks the queue's own messages, and redriven tracks dead
// letters that were sent back to the group. Afterwards, Next returns messages from at most one of the two States: the one
// whose next message has priority. In a FIFO group, a redriven message waits for the in-flight messages of its key, and
// blocks that key's live messages until it is finished. The caller must read all redriven messages before calling live.Next.
func Link(live, redriven *State) {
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

// BlocksPeer reports whether l tracks a FIFO group's redriven messages (dead letters sent back to the group) and has no
// memory capacity to read more of them. The unread ones could have any message group key, so the caller must not deliver the
// queue's own messages while unread redriven messages may exist. In this state l.Next no longer gives the queue's own
// messages priority.
func (l *State) BlocksPeer() bool { return l.redriven && l.ordered && l.Full() }

// peerLeads reports whether the next message of priority class id should come from l.peer rather than from l. l.peer is the
// same consumer group's other State: one tracks queue messages, and the other redriven dead letters.
func (l *State) peerLeads(id listID) bool {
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

// peerBlocks reports whether a FIFO key is blocked by messages with the same key in l.peer, the same consumer group's other
// State. One of the two tracks queue messages, and the other redriven dead letters.
func (l *State) peerBlocks(key uint64) bool {
	if l.peer == nil {
		return false
	}
	k := l.peer.orderedKeys[key]
	return k != nil && (l.peer.redriven || len(k.inFlight) > 0)
}

// correctKey sets the message group key of message seq when the message is read from the stream. A message loaded from saved
// state may lack its key, because earlier DMS versions saved redriven messages without keys.
func (l *State) correctKey(seq, key uint64) {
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
