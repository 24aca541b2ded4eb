package coordinator

import (
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
)

// The state of coordinators and groups is charged to their project. Its budget decides how many messages each group tracks,
// which is called its capacity. See "Memory bounds" in DESIGN.md.

const (
	// Approximate heap sizes in bytes, without tracked messages.
	coordinatorCost = 24 << 10
	groupCost       = 1500
	forwarderCost   = 1 << 10
	// consumerCost covers a durable consumer, its subscriptions and its assignment on every node.
	consumerCost = 64 << 10

	// minCapacity is how many messages a group may always track. It falls to messagesPerRead if its project alone exceeds the pool.
	minCapacity = 1000
	// pressureDivisor divides a group's look-ahead while the node is short of memory.
	pressureDivisor = 8

	reclaimEvery = time.Second
	// fullPassEvery is how many passes skip a project that is far from its limits.
	fullPassEvery = 15
	// idleTimeoutUnderPressure replaces idleTimeout for a project that is over its budget, and on a node under pressure.
	idleTimeoutUnderPressure = 15 * time.Second
)

var errNoRoom = errcode.Errorf(errcode.TooManyRequests, "the project's in-flight, failed and blocked messages have reached its memory budget; acknowledge some or wait for ack_wait to expire")

// groupMemory is what a group has charged to its project.
type groupMemory struct {
	state int64 // tenancy.MemoryGroups
	ended bool  // nothing may be charged any more
}

// chargeState updates the group's charge, and the capacity of its group states. The caller holds Coordinator.mu.
func (g *servedGroup) chargeState() {
	if g.memory.ended {
		return
	}
	bytes := int64(groupCost + coordinatorCost/max(len(g.coord.groups), 1))
	if g.forwarder != nil {
		bytes += forwarderCost
	}
	if p := g.pusher(); p != nil && p.breaker != nil {
		if bytes += p.breaker.Footprint(); p.response != nil {
			bytes += p.response.bytes
		}
	}
	if r := g.route.Load(); r != nil && r.Target != nil {
		if r.Target.IsHTTP() {
			bytes += forwarderCost + int64(len(r.Target.HTTP.URL)+2*len(r.Target.HTTP.Sealed)+2*len(r.Target.HTTP.SealedAuthorization))
		}
		for name, value := range r.Target.SNS {
			bytes += int64(len(name) + len(value))
		}
	}
	for _, buf := range g.buffers {
		bytes += buf.Footprint()
	}
	g.coord.store.Memory.Set(tenancy.MemoryGroups, &g.memory.state, bytes)
	for _, buf := range g.buffers {
		buf.SetCapacity(buf.allowedCapacity())
	}
}

// releaseState ends the group's charge. The caller holds Coordinator.mu.
func (g *servedGroup) releaseState() {
	g.coord.store.Memory.Set(tenancy.MemoryGroups, &g.memory.state, 0)
	g.memory.ended = true
}

// allowedCapacity gives a group state half of what the project's other groups leave, so busy groups converge on equal shares.
func (buf *readBuffer) allowedCapacity() int {
	account := buf.group.coord.store.Memory
	bytes := (account.Free(tenancy.MemoryGroups)+buf.group.memory.state)/2 - buf.ReasonBytes()
	room := int(min(bytes/groupstate.EntryCost, groupstate.MaxKnown))
	least := minCapacity
	if account.Held(tenancy.MemoryGroups) > account.Pool(tenancy.MemoryGroups) {
		least = messagesPerRead
	}
	if account.UnderPressure() {
		room = min(room, buf.Pinned()+max(room/pressureDivisor, least))
	}
	return max(room, least)
}

// fitCapacity sheds the messages that a group state has read beyond its capacity. No read may be in progress. The caller holds Coordinator.mu.
func (buf *readBuffer) fitCapacity() {
	// The margin lets the capacity vary without reads being wasted. A group state that could shed nothing is left alone until it has changed.
	if room := buf.Capacity(); buf.Tracked() > room+room/4+messagesPerRead && buf.Tracked() != buf.unsheddable {
		if !buf.shed(max(room-buf.Pinned(), messagesPerRead)) {
			buf.unsheddable = buf.Tracked()
		}
	}
}

// shed evicts all but keep of the messages that were read but never delivered, and resets the reading so that they are read
// again. It reports whether it evicted any. No read may be in progress. The caller holds Coordinator.mu.
func (buf *readBuffer) shed(keep int) bool {
	read := buf.ReadFrom() - 1
	if !buf.Shed(keep) {
		return false
	}
	buf.end.recordStored(read)
	buf.end.forget()
	buf.ahead.shortRead, buf.ahead.upTo = false, 0
	buf.ahead.selected, buf.ahead.withoutBody = nil, nil
	if buf.cache.refillFrom >= buf.ReadFrom() {
		buf.cache.refillFrom = 0
	}
	buf.dropSettledBodies()
	if f := buf.group.feed; f != nil && f.buffer == buf {
		f.detach()
		f.gap = 0
	}
	buf.Compact()
	return true
}

// Reclaim enforces the budgets of all projects, which shrink when others need memory. It runs until the broker is closed.
func (n *Node) Reclaim() {
	var failed panics.Backoff
	for pass := 1; tick.Sleep(n.base, reclaimEvery); pass++ {
		if n.server != nil {
			n.server.Expire()
		}
		n.mu.Lock()
		projects := slices.Collect(maps.Values(n.projects))
		n.mu.Unlock()
		for _, m := range projects {
			if pass%fullPassEvery == 0 || m.nearLimit() {
				_ = failed.Do(m.Store.Log, "memory scan", string(m.Store.ID), func() error { m.reclaim(); return nil })
			}
		}
	}
}

// accountOf returns nil unless the project is open on this node.
func (n *Node) accountOf(project tenancy.ProjectID) *tenancy.MemoryAccount {
	if m := n.managerOfProject(project); m != nil {
		return m.Store.Memory
	}
	return nil
}

func (m *Manager) nearLimit() bool {
	return slices.ContainsFunc([]tenancy.MemoryUse{tenancy.MemoryGroups, tenancy.MemoryReadAhead, tenancy.MemoryCaches}, func(use tenancy.MemoryUse) bool {
		return m.Store.Memory.Held(use) > m.Store.Memory.Limit(use)/2
	})
}

func (m *Manager) reclaim() {
	m.Store.TrimCaches()
	for _, c := range m.coordinators() {
		short := m.Store.Memory.Free(tenancy.MemoryGroups) < 0
		c.reclaim(short)
		if short || m.Store.Memory.UnderPressure() && m.Store.Memory.Throttled() {
			c.stopIfIdle(idleTimeoutUnderPressure)
		}
	}
}

// reclaim fits the groups into their shares. If the project is short of memory, groups that are not in use keep no look-ahead.
func (c *Coordinator) reclaim(short bool) {
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil {
		return
	}
	if c.store.Memory.UnderPressure() {
		c.recent.release(c.store.Memory)
	}
	c.recent.shrink(c.store.Memory, 0)
	for _, g := range c.groups {
		g.chargeState()
		polled := len(g.polls[domain.Live])+len(g.polls[domain.Dead]) > 0
		for _, buf := range g.buffers {
			switch {
			case buf.ahead.running:
			case short && !polled && !buf.cache.used:
				buf.shed(0)
			default:
				buf.fitCapacity()
			}
			buf.Compact()
		}
		g.evict()
		if polled { // a group state that was full may have capacity again
			g.recheck()
		}
		g.chargeState()
	}
}
