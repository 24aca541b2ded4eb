package coordinator

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"
)

// The first node to get a request for a queue becomes its coordinator, so a restarted node has none. An overloaded node therefore hands
// some queues over to the nodes whose clients poll them.

const (
	// balanceEvery is how often a node announces its load and hands queues over.
	balanceEvery = 20 * time.Second
	// yieldFor is how long a node leaves a queue to the others after such a handover. Its own clients would otherwise take it back.
	yieldFor    = 500 * time.Millisecond
	idleTimeout = 5 * time.Minute
)

// peerLoad is the last load that another node announced.
type peerLoad struct {
	queues int
	at     time.Time
}

func (n *Node) recordLoad(l peer.Load) {
	if l.Node != n.Name() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if _, known := n.others[l.Node]; !known {
			n.handedOver = nil
		}
		n.others[l.Node] = peerLoad{l.Queues, time.Now()}
	}
}

// Balance spreads coordinators over the nodes, and stops idle ones. It runs until the broker is closed.
func (n *Node) Balance() {
	for tick.Sleep(n.base, balanceEvery) {
		all := n.AllCoordinators()
		if n.peers != nil {
			n.peers.AnnounceLoad(peer.Load{Node: n.Name(), Queues: len(all)})
		}
		n.rebalance(all, n.excessCoordinators(len(all)))
		for _, c := range all {
			c.stopIfIdle(idleTimeout)
		}
	}
}

// rebalance hands over at most excess of this node's coordinators, and returns how many. It chooses queues that are polled through
// another node, because only that node would take over. A queue that has come back stays here until another node starts.
func (n *Node) rebalance(all []*Coordinator, excess int) (started int) {
	n.mu.Lock()
	before := n.handedOver
	n.mu.Unlock()
	handedOver := make(map[domain.QueueRef]bool)
	for _, i := range rand.Perm(len(all)) {
		if c := all[i]; before[c.Queue.Ref] {
			handedOver[c.Queue.Ref] = true
		} else if started < excess && c.handOverIf((*Coordinator).yieldToRemotePoll) {
			handedOver[c.Queue.Ref] = true
			started++
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handedOver = handedOver
	return started
}

// yieldToRemotePoll reports whether another node's client polls, and then gives that node precedence. The caller holds Coordinator.mu.
func (c *Coordinator) yieldToRemotePoll() bool {
	for _, g := range c.groups {
		for _, polls := range g.polls {
			c.yields = c.yields || slices.ContainsFunc(polls, func(p *poll) bool { return p.request.sender != nil })
		}
	}
	return c.yields
}

func (n *Node) AllCoordinators() (all []*Coordinator) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.projects {
		m.mu.Lock()
		all = slices.AppendSeq(all, maps.Values(m.all))
		m.mu.Unlock()
	}
	return all
}

// excessCoordinators returns how many queues this node should hand over, so that no node has many more than another.
func (n *Node) excessCoordinators(own int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	least := own
	for node, load := range n.others {
		if time.Since(load.at) > 3*balanceEvery {
			delete(n.others, node)
			continue
		}
		least = min(least, load.queues)
	}
	if own < least+least/2+4 {
		return 0
	}
	return max((own-least)/8, 1)
}

// hasPolls reports whether a client is waiting for messages. The caller holds Coordinator.mu.
func (c *Coordinator) hasPolls() bool {
	for _, g := range c.groups {
		if g.hasPolls() {
			return true
		}
	}
	return false
}

// stopIfIdle stops a coordinator that has been idle for the given time, unless it has waiting polls or pending work.
func (c *Coordinator) stopIfIdle(unused time.Duration) {
	c.handOverIf(func(c *Coordinator) bool {
		return time.Since(c.lastUsed) > unused && !c.hasPolls() && !c.hasPendingWorkLocked()
	})
}
