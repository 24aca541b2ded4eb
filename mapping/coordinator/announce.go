package coordinator

import (
	"dms/mapping/domain"
	"dms/mapping/store"
)

// newMessages makes all groups check for new messages.
func (h *Home) newMessages() { h.announce(0) }

// announce notifies all groups that messages are stored up to last, which is 0 if unknown.
func (h *Home) announce(last uint64) {
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy != nil {
		return
	}
	if h.Q.IsTopic() && len(h.changed) == 0 {
		h.wakeWriter() // which starts the removal of messages without subscribers
	}
	for _, g := range h.groups {
		if last == 0 {
			g.newMessages(domain.Live)
		} else if v := g.lines[domain.Live]; v != nil && last >= v.ReadFrom() {
			v.noteStoredUpTo(last)
			v.shortRead = false
			g.newMessages()
		}
	}
}

// TellSent notifies the queue's coordinator, on any node, that messages were stored.
func (s *Homes) TellSent(queue domain.QueueID) { s.TellStored(queue, nil) }

// TellStored is TellSent with the messages. Their sequence saves the coordinator a request for the end of the stream.
func (s *Homes) TellStored(queue domain.QueueID, out []*store.Outgoing) {
	last := store.LastSequence(out)
	if h := s.HomeOf(queue); h != nil {
		h.announce(last)
		return
	}
	s.ensureCoordinator(queue, last)
	if s.n.peers != nil {
		s.n.peers.AnnounceStored(queue, last)
	}
}
