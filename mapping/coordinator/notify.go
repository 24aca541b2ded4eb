package coordinator

import (
	"dms/mapping/domain"
	"dms/mapping/store"
)

// newMessages makes all groups check for new messages.
func (c *Coordinator) newMessages() { c.announce(0) }

// announce notifies all groups that messages are stored up to last, which is 0 if unknown.
func (c *Coordinator) announce(last uint64) {
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil {
		return
	}
	if c.Queue.IsTopic() && len(c.changed) == 0 {
		c.wakeWriter() // which starts the removal of messages without subscribers
	}
	for _, g := range c.groups {
		if last == 0 {
			g.newMessages(domain.Live)
		} else if buf := g.buffers[domain.Live]; buf != nil && last >= buf.ReadFrom() {
			buf.end.recordStored(last)
			buf.ahead.shortRead = false
			g.newMessages()
		}
	}
}

// NotifySent notifies the queue's coordinator, on any node, that messages were stored.
func (m *Manager) NotifySent(queue domain.QueueID) { m.NotifyStored(queue, nil) }

// NotifyStored is NotifySent with the results of publishing. Their sequence saves the coordinator a request for the end of the stream.
func (m *Manager) NotifyStored(queue domain.QueueID, stored store.Results) {
	last := stored.LastSequence()
	if c := m.CoordinatorOf(queue); c != nil {
		c.announce(last)
		return
	}
	m.ensureCoordinator(queue, last)
	if m.node.peers != nil {
		m.node.peers.AnnounceStored(queue, last)
	}
}
