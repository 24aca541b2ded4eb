package engine

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// A transfer waits for an idle, replicated log, because the successor cannot campaign until it has applied the log.
func TestLeadershipTransferWaitsForAnIdleLog(t *testing.T) {
	state := func(end, committed uint64, others ...uint64) server.RaftzGroup {
		g := server.RaftzGroup{PIndex: end, Committed: committed, Peers: make(map[string]server.RaftzGroupPeer)}
		for i, has := range others {
			g.Peers[string(rune('a'+i))] = server.RaftzGroupPeer{LastReplicatedIndex: has}
		}
		return g
	}
	const quietFor = busyAfter / quietShare
	now := time.Now()
	h := leaderTransfer{ends: make(map[string]logEnd), busyFrom: now.Add(busyAfter)}
	for i, poll := range []struct {
		what  string
		later time.Duration
		state server.RaftzGroup
		time  bool
	}{
		{"seen for the first time", quietFor, state(7, 7, 7, 7), false},
		{"as a moment ago", quietFor / 2, state(7, 7, 7, 7), false},
		{"as before", quietFor / 2, state(7, 7, 7, 7), true},
		{"written to", quietFor, state(8, 8, 8, 8), false},
		{"as before, and one member is behind", quietFor, state(8, 8, 8, 7), false},
		{"as before, and all have it", 0, state(8, 8, 8, 8), true},
		{"written to, and not confirmed", quietFor, state(9, 8, 8, 8), false},
		{"still not confirmed", quietFor, state(9, 8, 8, 8), false},
		{"confirmed", 0, state(9, 9, 9, 9), true},
		{"written to", 0, state(10, 10, 10, 10), false},
		{"as a moment ago, when not much time is left", busyAfter / 2, state(10, 10, 10, 10), true},
		{"written to, and one member is behind, when no time is left", busyAfter / 2, state(12, 11, 11, 7), true},
	} {
		now = now.Add(poll.later)
		if got := h.shouldTransfer("group", poll.state, now); got != poll.time {
			t.Errorf("look %d, %s: handed over %t", i+1, poll.what, got)
		}
	}
}
