package engine

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// startingSubject carries the server ID of a server that has started and knows of no leader.
	startingSubject = "dms.starting"
	// announceStartFor is how long a server keeps announcing its start after it has detected a cold start or seen a leader. Peers
	// need that time to receive the announcement. It is shorter than a turn, so a peer that starts later disturbs no election.
	announceStartFor = turnFor / 2
	// coldStartFor is how long a server campaigns after a cold start. By then, nats-server's own election timers fire.
	coldStartFor = 4 * time.Second
)

// coldStart elects leaders at once when all servers have just started; see DESIGN.md, "Starting". Starting servers announce themselves, and
// a single silent peer rules out a cold start.
type coldStart struct {
	size      int // number of configured servers
	elections failover
	announce  func()
	voters    func(group string) int // counts the connected servers that have opened a group
	peers     []route                // as of the last poll
	starting  sync.Map               // server IDs of the peers that have announced their start

	majoritySince time.Time // since when a majority is connected and starting; zero if it is not
	decidedAt     time.Time // when this server detected a cold start, or saw a leader
	detected      bool
	needed        int                 // number of replicas that must have opened a group before its election
	won           map[voter]time.Time // when this server won each recent election
}

// newColdStart considers each group that followers lists only once, so that it does not disturb later leadership transfers.
func newColdStart(self string, size int, followers func() (map[string]voter, error), voters func(group string) int) *coldStart {
	listed := make(map[string]bool)
	c := &coldStart{size: size, voters: voters, won: make(map[voter]time.Time)}
	c.elections = failover{
		self: self, log: slog.New(slog.DiscardHandler), cold: c,
		groups: func() (map[string]voter, error) {
			groups, err := followers()
			for group := range groups {
				if listed[group] {
					delete(groups, group)
				}
				listed[group] = true
			}
			return groups, err
		},
	}
	return c
}

// connect exchanges announcements with the peers until the caller closes the returned connection.
func (c *coldStart) connect(m *Server) (*nats.Conn, error) {
	conn, err := m.SystemConn(nats.NoEcho())
	if err != nil {
		return nil, err
	}
	c.announce = func() { _ = conn.Publish(startingSubject, []byte(m.server.ID())) } // the next poll repeats it
	if _, err := conn.Subscribe(startingSubject, func(msg *nats.Msg) { c.starting.Store(string(msg.Data), nil) }); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// poll announces the start, runs the elections, and reports whether work remains. led means that there is a metadata leader.
func (c *coldStart) poll(ctx context.Context, now time.Time, peers []route, led bool) bool {
	deciding := c.decidedAt.IsZero() || now.Sub(c.decidedAt) < announceStartFor
	if deciding {
		c.announce()
		c.detected = c.detected || c.allStarting(now, peers)
		if c.decidedAt.IsZero() && (c.detected || led) {
			c.decidedAt = now
		}
	}
	if !c.detected {
		return deciding
	}
	if c.peers, c.needed = peers, min(replicas, 1+len(peers)); now.Sub(c.decidedAt) >= turnFor {
		c.needed = replicas/2 + 1
	}
	for _, v := range c.elections.poll(ctx, now, &failureDetector{}, true, true) { // streams start one by one, so every poll searches
		c.won[v.node] = now
	}
	for node, at := range c.won { // a follower that had to catch up is current only after another heartbeat
		if node.heartbeat(); now.Sub(at) >= turnPause {
			delete(c.won, node)
		}
	}
	return now.Sub(c.decidedAt) < coldStartFor
}

func (c *coldStart) isAbsent(id string) bool {
	return id != c.elections.self && !slices.ContainsFunc(c.peers, func(r route) bool { return PeerID(r.name) == id })
}

// allStarting reports whether a connected majority is starting. It waits one turn for absent servers, so that they lead groups too.
func (c *coldStart) allStarting(now time.Time, peers []route) bool {
	silent := slices.ContainsFunc(peers, func(r route) bool {
		_, announced := c.starting.Load(r.serverID)
		return !announced
	})
	if silent || 2*(1+len(peers)) <= c.size {
		c.majoritySince = time.Time{}
		return false
	}
	if c.majoritySince.IsZero() {
		c.majoritySince = now
	}
	return 1+len(peers) >= c.size || now.Sub(c.majoritySince) >= turnFor
}
