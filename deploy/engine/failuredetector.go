package engine

import "time"

const (
	// routesEvery is the interval at which a server checks its connections (NATS routes) to peers, to detect failures.
	routesEvery = 50 * time.Millisecond
	// urgentEvery is the shortened interval between checks of peer connections while a peer is suspected to be down, and
	// during the first elections afterwards.
	urgentEvery = 15 * time.Millisecond
	// downAfterPolls is the number of consecutive failure-detector polls without a connection after which a peer counts as
	// down. Polls are counted instead of time, because this process may have been paused.
	downAfterPolls = 3
	// restartedPolls is the number of failure-detector polls for which a peer counts as down if it restarted before its
	// absence was detected. The peer cannot regain Raft leadership that soon.
	restartedPolls = 5
	// maxPollGap is the longest pause between polls that the failure detector tolerates. During a longer pause, peers may
	// have closed their connections. They reconnect one by one, so the detector then suspects no peer for reconnectGrace.
	maxPollGap     = maxMissedPings * routePingInterval
	reconnectGrace = 2 * time.Second

	// routePingInterval is the interval between pings on a route (a connection between two servers). If two pings are
	// unanswered when the third is due, the route closes. A hung or partitioned peer thus loses its route within 2.7 s.
	// nats-server's defaults are 30 s and two pings.
	routePingInterval = 900 * time.Millisecond
	maxMissedPings    = 2
)

// failureDetector detects failed peers by their missing routes (server-to-server connections). The kernel closes the routes
// of a crashed peer, and ping timeouts close those of a hung one.
//
// Only a server that is connected to a majority suspects its peers. A partitioned server suspects none, even while its
// routes reconnect one by one.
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
	// previousID is the server ID that the peer had before a quick restart. downPolls is the number of further polls for
	// which the restarted peer counts as down.
	previousID string
	downPolls  int
}

// route identifies a connected peer by its name and its server ID, which changes with each start.
type route struct{ name, serverID string }

// poll updates the detector with the current routes, one per peer. It returns the names of newly failed peers, and
// whether this server has been connected to a majority for reconnectGrace.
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
		id := raftID(r.name)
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

// disconnected returns the number of known peers that currently have no connection to this server.
func (n *failureDetector) disconnected() (count int) {
	for _, b := range n.known {
		if b.missed > 0 {
			count++
		}
	}
	return count
}

// dead reports whether a peer counts as down. It also returns the peer's server ID, which changes with each start: the ID at
// the time of the failure if the peer is down, and the current ID otherwise.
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
