package engine

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// The cluster's leader gives replicas of a new stream also to members that are down, but only if it has heard since its own start
// what they have room for. Two of three that were started without the third could make no stream, so no queue could wake. The
// leader is therefore told of an absent member as if that had just stopped. The member's own word replaces this when it comes.

// roster is what the server has heard of each member, by Raft ID.
// Source: nats-server v2.15.3, server/server.go, nodeInfo.
type roster struct{ all *sync.Map }

func rosterOf(s *server.Server) (roster, error) {
	all, err := fieldOf[sync.Map](reflect.ValueOf(s).Elem(), "nodeToInfo")
	return roster{all}, err
}

// heardOf returns a copy of a member's entry if that says what the member has room for.
func (r roster) heardOf(name string) (entry reflect.Value, heard bool, err error) {
	found, ok := r.all.Load(raftID(name))
	if !ok {
		return entry, false, nil
	}
	if entry = reflect.New(reflect.TypeOf(found)).Elem(); entry.Kind() != reflect.Struct {
		return entry, false, fmt.Errorf("%T is no struct", found)
	}
	entry.Set(reflect.ValueOf(found))
	config, noConfig := fieldOf[*server.JetStreamConfig](entry, "cfg")
	stats, noStats := fieldOf[*server.JetStreamStats](entry, "stats")
	if err := errors.Join(noConfig, noStats); err != nil {
		return entry, false, err
	}
	return entry, *config != nil && *stats != nil, nil
}

// enterAbsent makes of the entry of another member that of one that is down.
func (r roster) enterAbsent(entry reflect.Value, member, zone string) error {
	name, noName := fieldOf[string](entry, "name")
	life, noLife := fieldOf[string](entry, "id")
	tags, noTags := fieldOf[jwt.TagList](entry, "tags")
	offline, noOffline := fieldOf[bool](entry, "offline")
	if err := errors.Join(noName, noLife, noTags, noOffline); err != nil {
		return err
	}
	*name, *life, *tags, *offline = member, "", zoneTags(zone), true
	r.all.Store(raftID(member), entry.Interface())
	return nil
}

// countAbsent tells the cluster's leader of absent members, as far as a stream would lack a place for a replica without them.
func (m *Member) countAbsent(routes *routeList) error {
	if !m.server.JetStreamIsLeader() {
		return nil
	}
	known, noRoster := rosterOf(m.server)
	nodes, noNodes := raftNodesOf(m.server)
	if err := errors.Join(noRoster, noNodes); err != nil {
		return err
	}
	own, heard, err := known.heardOf(m.opts.Name)
	cluster := nodes.of(clusterGroup)
	if err != nil || !heard || cluster == nil {
		return err
	}
	places := make(map[Peer]bool)
	var absent []Peer
	for _, p := range m.opts.Peers {
		_, heard, err := known.heardOf(p.Name)
		if err != nil {
			return err
		}
		if heard {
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
		if err := known.enterAbsent(own, p.Name, p.Zone); err != nil {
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
