package groupstate

// Link joins the scheduling of a group's states for live and redriven messages: Next then returns messages only from the one whose next
// message has priority. In a FIFO group, a redriven message waits for the in-flight messages of its key, and blocks the key's live messages
// until it is settled. The caller must read all redriven messages before it calls live.Next.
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

// BlocksPeer reports whether a FIFO group has no capacity for further redriven messages. Unread ones could have any key, so the caller must
// not deliver live messages while there may be some, and Next no longer gives live messages priority.
func (l *State) BlocksPeer() bool { return l.redriven && l.ordered && l.Full() }

// peerLeads reports whether the next message of a list should come from l.peer.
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

// peerBlocks reports whether the messages of l.peer block a FIFO key.
func (l *State) peerBlocks(key uint64) bool {
	if l.peer == nil {
		return false
	}
	k := l.peer.orderedKeys[key]
	return k != nil && (l.peer.redriven || len(k.inFlight) > 0)
}

// correctKey sets the key of a message that was just read, because earlier versions journaled redriven messages without keys.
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
