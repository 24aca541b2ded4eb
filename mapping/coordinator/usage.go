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
	if s := n.managerOfProject(id); s != nil {
		s.Store.Quota.RaiseEstimate(bytes)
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
	s := n.managerOfProject(id)
	if s == nil {
		return false
	}
	defer panics.Recover(s.Store.Log, "quota", nil)
	s.Store.Quota.Press()
	for _, h := range s.coordinators() {
		var can bool
		if h.locked(func() { can = h.canFreeSpace() }); can {
			freeing = true
			h.startRemoving()
		}
	}
	return freeing
}

// announceIfWanted announces freeable space while a node may rely on a measurement that found none. The caller holds h.mu.
func (h *Coordinator) announceIfWanted() {
	if h.s.Store.Quota.Pressed() && h.canFreeSpace() {
		h.s.n.Freeing.Announce(h.s.Store.ID)
	}
}

// canFreeSpace reports whether the next rounds will delete messages if space is tight. The caller holds h.mu.
func (h *Coordinator) canFreeSpace() bool {
	record := h.Q.CachedRecord()
	s := &h.space
	switch {
	case h.endedBy != nil || h.failed:
		return false
	case s.purged < s.retained.Removed || s.sweepDue && !s.cannotCopy || len(h.settledInDead()) > 0:
		return true
	case record != nil && !h.allStarted(record):
		return false
	}
	settled := h.settledByAllLocked()
	end, _ := s.retained.longestPrefix(settled, math.MaxUint64, 1)
	return end > 0 && !s.cannotCopy || !s.retained.advance(settled, nil).equal(s.retained)
}
