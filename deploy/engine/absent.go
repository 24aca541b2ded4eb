package engine

import (
	"errors"
	"slices"
	"time"

	"dms/deploy/engine/internal/natspriv"
)

// The cluster's leader gives replicas of a new stream also to members that are down, but only if it has heard since its own start
// what they have room for. Two of three that were started without the third could make no stream, so no queue could wake. The
// leader is therefore told of an absent member as if that had just stopped. The member's own word replaces this when it comes.

// countAbsent tells the cluster's leader of absent members, as far as a stream would lack a place for a replica without them.
func (m *Member) countAbsent(routes *routeList) error {
	if !m.server.JetStreamIsLeader() {
		return nil
	}
	known, noRoster := natspriv.RosterOf(m.server)
	nodes, noNodes := raftNodesOf(m.server)
	if err := errors.Join(noRoster, noNodes); err != nil {
		return err
	}
	own, err := known.Get(raftID(m.opts.Name))
	cluster := nodes.Of(clusterGroup)
	if err != nil || !own.Reported || cluster == nil {
		return err
	}
	places := make(map[Peer]bool)
	entries := make(map[Peer]natspriv.RosterEntry)
	var absent []Peer
	for _, p := range m.opts.Peers {
		entry, err := known.Get(raftID(p.Name))
		if err != nil {
			return err
		}
		entries[p] = entry
		if entry.Reported {
			places[p.place()] = true
		} else if !slices.ContainsFunc(routes.members(time.Now()), func(r route) bool { return r.name == p.Name }) {
			absent = append(absent, p)
		}
	}
	node, err := openRaftNode(cluster)
	if err != nil {
		return err
	}
	joined, _ := node.look() // nobody while it is busy
	for _, p := range absent {
		if len(places) >= replicas || places[p.place()] || !slices.Contains(joined.peers, raftID(p.Name)) {
			continue
		}
		if err := known.MarkOffline(entries[p], own, p.Name, zoneTags(p.Zone)); err != nil {
			return err
		}
		places[p.place()] = true
	}
	return nil
}

// place is the same for members of which only one may have a replica of a stream.
func (p Peer) place() Peer {
	if p.Zone != "" {
		p.Name = ""
	}
	return p
}
