package engine

import (
	"regexp"
	"sync"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// A replica that starts with fewer messages than its snapshot, as after a power cut, needs a leader to catch up. If it finds none
// within 5 s, the server empties its apply queue and retries. That also discards the entry that ends recovery mode. The replica
// then stores messages and reports itself healthy, but it never compacts its Raft log, and as a leader it does not reply to
// deletes and purges. A restart after the catch-up ends this state.
// A running replica retries in the same way, for example under overload, but has already left recovery mode. It differs in
// having applied an entry, because the snapshot is the first entry that a starting replica applies.
// Source: nats-server v2.15.4, server/raft.go, DrainAndReplaySnapshot; server/jetstream_cluster.go, isRecovering in monitorStream.

// replaysSnapshot matches the line that the server logs when it empties a group's apply queue.
var replaysSnapshot = regexp.MustCompile(`^RAFT \[\S+ - (\S+)\] Draining and replaying snapshot`)

// failsToApply matches the line that precedes replaysSnapshot for a stream. The server holds no lock while it logs this one.
var failsToApply = regexp.MustCompile(`^Error applying stream entries to '(\S+) > (\S+)': `)

// replayedGroups is the set of Raft groups that have discarded their queue of unapplied entries during their start.
type replayedGroups struct {
	server  *server.Server
	names   sync.Map
	running sync.Map // the groups that had applied an entry before their latest failure
}

// observeError notes whether a failing replica is past its start. If that is unknown, the replica counts as starting.
func (g *replayedGroups) observeError(line string) {
	match := failsToApply.FindStringSubmatch(line)
	if match == nil {
		return
	}
	s, err := natspriv.OpenStream(g.server, match[1], match[2])
	if err != nil {
		return
	}
	if node := s.Node(); node != nil {
		_, _, applied := node.Progress()
		g.running.Store(node.Group(), applied > 0)
	}
}

func (g *replayedGroups) observeWarning(line string) {
	if match := replaysSnapshot.FindStringSubmatch(line); match != nil {
		if running, _ := g.running.LoadAndDelete(match[1]); running != true {
			g.names.Store(match[1], nil)
		}
	}
}

func (g *replayedGroups) list() map[string]bool {
	all := make(map[string]bool)
	for key := range g.names.Range {
		all[key.(string)] = true
	}
	return all
}

// StuckReplica has caught up, but may still be in recovery mode. The server does not expose that mode, so a new replica also counts as
// stuck if it retried its first catch-up.
type StuckReplica struct {
	Stream string
	Leader bool
}

// StuckInRecovery lists the stuck replicas. It fails while a restart would interrupt a catch-up, and is cheap unless one was retried.
func (m *Server) StuckInRecovery() ([]StuckReplica, error) {
	groups := m.replayed.list()
	if len(groups) == 0 {
		return nil, nil
	}
	all, err := m.replicas(server.JSzOptions{Accounts: true, RaftGroups: true})
	if err != nil {
		return nil, err
	}
	if _, err := m.healthyWhereLed(false, false); err != nil {
		return nil, err
	}
	var stuck []StuckReplica
	for _, r := range all {
		if groups[r.RaftGroup] && r.Cluster.Leader != "" {
			stuck = append(stuck, StuckReplica{Stream: r.Name, Leader: r.Cluster.Leader == m.opts.Name})
		}
		delete(groups, r.RaftGroup)
	}
	for deleted := range groups {
		m.replayed.names.Delete(deleted)
	}
	return stuck, nil
}
