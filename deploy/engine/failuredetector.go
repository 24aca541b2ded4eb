package engine

import "time"

const (
	// Routes are polled every routesEvery, or every urgentEvery while a peer is suspected and during the first elections.
	routesEvery = 50 * time.Millisecond
	urgentEvery = 15 * time.Millisecond
	// A peer is down after downAfterPolls without a route. Polls are counted instead of time, because this process may be paused.
	downAfterPolls = 3
	// A peer that restarts before its absence is detected counts as down for restartedPolls. It cannot lead again that soon.
	restartedPolls = 5
	// In a pause above maxPollGap, peers may close their routes. Those return one by one, so none is suspected for reconnectGrace.
	maxPollGap     = maxMissedPings * routePingInterval
	reconnectGrace = 2 * time.Second

	// A route closes if two pings are unanswered when the third is due, so within 2.7 s. nats-server's defaults are 30 s and two.
	routePingInterval = 900 * time.Millisecond
	maxMissedPings    = 2
)

// failureDetector detects failed peers by their missing routes; see DESIGN.md, "Detection".
type failureDetector struct {
	size       int // number of servers in the cluster
	polledAt   time.Time
	isolatedAt time.Time             // when this server was last suspended, or cut off from a majority of servers
	known      map[string]*peerState // peers, by Raft ID
}

type peerState struct {
	name     string
	serverID string // the peer's server ID, which changes with each start
	missed   int    // consecutive polls without a connection to the peer
	// After a quick restart, the peer counts as down with its previousID for another downPolls.
	previousID string
	downPolls  int
}

// route identifies a connected peer by its name and its server ID, which changes with each start.
type route struct{ name, serverID string }

// poll takes one route per peer. It returns the newly failed peers, and whether a majority has been connected for reconnectGrace.
func (n *failureDetector) poll(now time.Time, routes []route) (died []string, majority bool) {
	paused := now.Sub(n.polledAt) > maxPollGap
	n.polledAt = now
	if paused || 2*(1+len(routes)) <= n.size {
		n.isolatedAt = now
	}
	if now.Sub(n.isolatedAt) < reconnectGrace {
		n.known = make(map[string]*peerState)
		return nil, false
	}
	seen := make(map[string]bool)
	for _, r := range routes {
		id := PeerID(r.name)
		seen[id] = true
		b := n.known[id]
		if b == nil {
			b = &peerState{name: r.name, serverID: r.serverID}
			n.known[id] = b
		}
		b.downPolls = max(b.downPolls-1, 0)
		if b.serverID != r.serverID {
			if b.missed < downAfterPolls {
				b.previousID, b.downPolls = b.serverID, restartedPolls
				died = append(died, b.name)
			}
			b.serverID = r.serverID
		}
		b.missed = 0
	}
	for id, b := range n.known {
		if seen[id] {
			continue
		}
		if b.missed++; b.missed == downAfterPolls {
			died = append(died, b.name)
		}
	}
	return died, true
}

// suspecting reports whether a peer has lost its connections to this server but does not count as down yet.
func (n *failureDetector) suspecting() bool {
	for _, b := range n.known {
		if b.missed > 0 && b.missed < downAfterPolls {
			return true
		}
	}
	return false
}

func (n *failureDetector) disconnected() (count int) {
	for _, b := range n.known {
		if b.missed > 0 {
			count++
		}
	}
	return count
}

// dead reports whether a peer counts as down. serverID is the one that it had when it failed, or else its current one.
func (n *failureDetector) dead(id string) (serverID string, dead bool) {
	b := n.known[id]
	switch {
	case b == nil:
		return "", false
	case b.downPolls > 0:
		return b.previousID, true
	}
	return b.serverID, b.missed >= downAfterPolls
}
