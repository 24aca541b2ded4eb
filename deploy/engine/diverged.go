package engine

import (
	"context"
	"regexp"
	"time"
)

// A leader that was cut off or has died may have entries that nobody else has. As a follower it drops one of them each time it asks to be
// caught up. The rest of that answer has it ask again, but at an address where the leader takes no such requests, and it waits 2 s for
// each. All that time the group has no quorum without the other follower.
// Source: nats-server v2.15.3, server/raft.go, processAppendEntry and runCatchup.

// hasDiverged matches what the server logs then, once a second at most.
var hasDiverged = regexp.MustCompile(`^RAFT \[\S+ - (\S+)\] Expected first catchup entry to be a snapshot`)

const (
	// mostDiverged is how many groups may wait to be watched. The server names the others again.
	mostDiverged  = 1024
	divergedEvery = 10 * time.Millisecond
	// firstPatience is how long a request may be unanswered. It doubles until an answer comes, so that a slow leader is heard too.
	firstPatience = 20 * time.Millisecond
	// divergedFor is for how long after the last dropped entry a group is watched: longer than from one heartbeat to the next.
	divergedFor = 3 * beatEvery
)

// rewind has followers whose Raft logs have diverged ask again as soon as a request seems lost.
func (m *Member) rewind(ctx context.Context, groups <-chan string) {
	nodes, err := raftNodesOf(m.server)
	if err != nil {
		return // succeed tells when the engine is another one
	}
	watched := make(map[string]*divergence)
	var tick <-chan time.Time // nil while none is watched
	for {
		select {
		case <-ctx.Done():
			return
		case group := <-groups:
			if node, err := openRaftNode(nodes.Of(group)); err == nil && watched[group] == nil {
				watched[group] = &divergence{node: node}
			}
		case now := <-tick:
			tick = nil
			for group, d := range watched {
				if !d.look(now) {
					delete(watched, group)
				}
			}
		}
		if tick == nil && len(watched) > 0 {
			tick = time.After(divergedEvery)
		}
	}
}

// follower is a raftNode.
type follower interface {
	look() (raftView, bool)
	giveUpCatchup(askedBefore time.Time) bool
}

// divergence is a follower that drops entries until its Raft log matches that of the leader.
type divergence struct {
	node     follower
	last     uint64    // entry of its log
	dropped  time.Time // when that got shorter
	patience time.Duration
}

// look reports whether the follower is to be watched further. A log that grows matches.
func (d *divergence) look(now time.Time) bool {
	view, ok := d.node.look()
	switch {
	case !ok:
		return true // later
	case d.dropped.IsZero() || view.last < d.last:
		d.last, d.dropped, d.patience = view.last, now, firstPatience
	case view.last > d.last || now.Sub(d.dropped) > divergedFor:
		return false
	}
	if d.node.giveUpCatchup(now.Add(-d.patience)) {
		d.patience *= 2
	}
	return true
}
