package engine

import (
	"context"
	"slices"
	"time"

	"dms/deploy/engine/internal/natspriv"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
)

const (
	announceEvery = 100 * time.Millisecond
	// announceFor is how long announcements continue after a peer connects, because subscriptions may not have propagated at first.
	announceFor = time.Second
)

// announceCapacity broadcasts the server's storage capacity whenever a peer connects. nats-server discards a peer's capacity
// when their connection closes, and places no streams there until the next report. Reports come every 10 s, and immediately
// only for restarted peers. This loop also registers offline peers with JetStream's metadata leader.
func (m *Server) announceCapacity(ctx context.Context, system *nats.Conn) error {
	routes := routeList{server: m.server}
	var newest, noticed time.Time
	var rosterErr error // set once nats-server's peer table proves unreadable
	for range tick.Every(ctx, announceEvery) {
		if rosterErr == nil {
			if rosterErr = m.registerOfflinePeers(&routes); rosterErr != nil {
				m.warn("cannot read the nats-server member list; queues may not resume while a node has been down since startup", rosterErr)
			}
		}
		now := time.Now()
		if created := routes.newest(now); created.After(newest) {
			newest, noticed = created, now
		}
		if now.Sub(noticed) <= announceFor {
			// A STATSZ request without a reply subject makes the server broadcast its statistics. A failure only delays that.
			_ = system.Publish("$SYS.REQ.SERVER."+m.server.ID()+".STATSZ", nil)
		}
	}
	return nil
}

// The metadata leader places a replica on an offline server only if that has reported its capacity since the leader started. Two of three
// servers that start alone could thus neither create a stream nor resume a queue. The missing peer is therefore registered as if it had
// just stopped, until its own report replaces that.

// registerOfflinePeers makes the metadata leader register peers that have never reported, until three replicas can be placed.
func (m *Server) registerOfflinePeers(routes *routeList) error {
	if !m.server.JetStreamIsLeader() {
		return nil
	}
	known, err := natspriv.RosterOf(m.server)
	if err != nil {
		return err
	}
	own, err := known.Get(PeerID(m.opts.Name))
	cluster := m.nodes.Of(metaGroup)
	if err != nil || !own.Reported || cluster == nil {
		return err
	}
	domains := make(map[Peer]bool)
	entries := make(map[Peer]natspriv.RosterEntry)
	var absent []Peer
	for _, p := range m.opts.Peers {
		entry, err := known.Get(PeerID(p.Name))
		if err != nil {
			return err
		}
		entries[p] = entry
		if entry.Reported {
			domains[p.failureDomain()] = true
		} else if !slices.ContainsFunc(routes.members(time.Now()), func(r route) bool { return r.name == p.Name }) {
			absent = append(absent, p)
		}
	}
	node, err := openRaftNode(cluster)
	if err != nil {
		return err
	}
	joined, _ := node.view() // lists no peers while the Raft node is locked
	for _, p := range absent {
		if len(domains) >= replicas || domains[p.failureDomain()] || !slices.Contains(joined.peers, PeerID(p.Name)) {
			continue
		}
		if err := known.MarkOffline(entries[p], own, p.Name, zoneTags(p.Zone)); err != nil {
			return err
		}
		domains[p.failureDomain()] = true
	}
	return nil
}

// failureDomain returns a key that is equal for all peers in one zone. Each domain holds at most one replica of a stream.
func (p Peer) failureDomain() Peer {
	if p.Zone != "" {
		p.Name = ""
	}
	return p
}
