package coordinator

import (
	"context"
	"math"

	"dms/tenancy"
	"dms/tenancy/base/panics"
)

// A node that finds a project full checks with all coordinators whether space is about to be freed, and shares its measurements.

func (n *Node) AnnounceUsage(id tenancy.ProjectID, bytes int64) {
	if n.peers != nil {
		n.peers.AnnounceUsage(id, bytes)
	}
}

func (n *Node) receiveUsage(id tenancy.ProjectID, bytes int64) {
	if m := n.managerOfProject(id); m != nil {
		m.Store.Quota.RaiseEstimate(bytes)
	}
}

// ReclaimOnAll makes a project's coordinators on all nodes delete its consumed messages at once, and reports whether there may be any.
func (n *Node) ReclaimOnAll(ctx context.Context, id tenancy.ProjectID, nodes, connectedPeers int) bool {
	if n.peers == nil {
		return n.reclaimSpace(id)
	}
	return n.peers.Reclaim(ctx, id, nodes, connectedPeers)
}

func (n *Node) reclaimSpace(id tenancy.ProjectID) (freeing bool) {
	m := n.managerOfProject(id)
	if m == nil {
		return false
	}
	defer panics.Recover(m.Store.Log, "quota", nil)
	m.Store.Quota.Press()
	for _, c := range m.coordinators() {
		var can bool
		if c.locked(func() { can = c.canFreeSpace() }); can {
			freeing = true
			c.startRemoving()
		}
	}
	return freeing
}

// announceIfWanted announces freeable space while a node may rely on a measurement that found none. The caller holds Coordinator.mu.
func (c *Coordinator) announceIfWanted() {
	if c.store.Quota.Pressed() && c.canFreeSpace() {
		c.node.Freeing.Announce(c.store.ID)
	}
}

// canFreeSpace reports whether the next rounds will delete messages if space is tight. The caller holds Coordinator.mu.
func (c *Coordinator) canFreeSpace() bool {
	record := c.Queue.CachedRecord()
	s := &c.space
	switch {
	case c.endedBy != nil || c.failed:
		return false
	case s.purged < s.retained.Removed || s.sweepDue && !s.cannotCopy || len(c.settledInDead()) > 0:
		return true
	case record != nil && !c.allStarted(record):
		return false
	}
	settled := c.settledByAllLocked()
	end, _ := s.retained.longestPrefix(settled, math.MaxUint64, 1)
	return end > 0 && !s.cannotCopy || !s.retained.advance(settled, nil).equal(s.retained)
}
