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
func (s *State) BlocksPeer() bool { return s.redriven && s.ordered && s.Full() }

// peerLeads reports whether the next message of a list should come from the group's other state. One of the two tracks the
// queue's messages, and the other the redriven ones.
func (s *State) peerLeads(id listID) bool {
	switch {
	case !s.peer.has(id):
		return false
	case !s.has(id):
		return true
	case id == retry && s.lists[id][0].rank != s.peer.lists[id][0].rank:
		return s.peer.lists[id][0].rank < s.lists[id][0].rank
	}
	return s.peer.redriven
}

// peerBlocks reports whether a FIFO key is blocked by messages with the same key in the group's other state.
func (s *State) peerBlocks(key uint64) bool {
	if s.peer == nil {
		return false
	}
	k := s.peer.orderedKeys[key]
	return k != nil && (s.peer.redriven || len(k.inFlight) > 0)
}

// correctKey sets the key of a message that was just read, because earlier versions journaled redriven messages without keys.
func (s *State) correctKey(seq, key uint64) {
	m := s.tracked[seq]
	if m == nil || m.key == key || !s.ordered {
		return
	}
	s.leaveKey(m)
	m.key, s.keyed = key, s.keyed || key != 0
	if m.batch != nil && seq > s.purged {
		s.occupyKey(m)
	}
}
