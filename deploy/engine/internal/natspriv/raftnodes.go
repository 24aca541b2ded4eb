package natspriv

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
)

// RaftNodes reads Server.raftNodes under Server.rnMu. Source: nats-server v2.15.4, server/server.go, Server.
type RaftNodes struct {
	lock *sync.RWMutex
	all  *map[string]server.RaftNode // keyed by Raft group name
}

// RaftNodesOf locates the server's table of Raft nodes by reflection. If that fails, it also returns an empty table.
func RaftNodesOf(s *server.Server) (RaftNodes, error) {
	v := reflect.ValueOf(s).Elem()
	lock, noLock := fieldOf[sync.RWMutex](v, "rnMu")
	all, none := fieldOf[map[string]server.RaftNode](v, "raftNodes")
	if err := errors.Join(noLock, none); err != nil {
		return RaftNodes{new(sync.RWMutex), new(map[string]server.RaftNode)}, err
	}
	return RaftNodes{lock, all}, nil
}

// Of returns the server's node in a group, or nil.
func (n RaftNodes) Of(group string) server.RaftNode {
	n.lock.RLock()
	defer n.lock.RUnlock()
	return (*n.all)[group]
}

func (n RaftNodes) Count() int {
	n.lock.RLock()
	defer n.lock.RUnlock()
	return len(*n.all)
}

// Led returns the nodes that lead, ordered by group.
func (n RaftNodes) Led() (some []server.RaftNode) {
	n.lock.RLock()
	defer n.lock.RUnlock()
	for _, node := range *n.all {
		if node.Leader() {
			some = append(some, node)
		}
	}
	slices.SortFunc(some, func(a, b server.RaftNode) int { return strings.Compare(a.Group(), b.Group()) })
	return some
}

func (n RaftNodes) All() map[string]server.RaftNode {
	n.lock.RLock()
	defer n.lock.RUnlock()
	return maps.Clone(*n.all)
}
