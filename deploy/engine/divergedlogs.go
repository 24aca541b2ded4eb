package engine

import (
	"context"
	"maps"
	"regexp"
	"time"
)

// A former leader may hold log entries that no other replica has, and discards one per catch-up request. The rest of the response triggers
// another request, which the new leader ignores because of its subject. Each entry thus costs a 2 s timeout, during which the quorum
// depends on the other follower. Source: nats-server v2.15.4, server/raft.go, processAppendEntry and runCatchup.

// divergedLine matches the warning that nats-server logs, at most once a second, when a follower's log has diverged.
var divergedLine = regexp.MustCompile(`^RAFT \[\S+ - (\S+)\] Expected first catchup entry to be a snapshot`)

const (
	// maxDiverged limits the groups that are queued for repair. The server's next warning queues a dropped one again.
	maxDiverged   = 1024
	divergedEvery = 10 * time.Millisecond
	// initialCatchupTimeout doubles until a response arrives, to allow for a slow leader.
	initialCatchupTimeout = 20 * time.Millisecond
	// divergedFor is how long a follower is monitored after it last discarded an entry.
	divergedFor = 3 * heartbeatInterval
)

// repairDivergedLogs makes followers with diverged Raft logs retry a catch-up request as soon as it seems lost.
func (m *Server) repairDivergedLogs(ctx context.Context, groups <-chan string) {
	watched := make(map[string]*divergence)
	var tick <-chan time.Time // nil while no group is monitored
	for {
		select {
		case <-ctx.Done():
			return
		case group := <-groups:
			if node, err := openRaftNode(m.nodes.Of(group)); err == nil && watched[group] == nil {
				watched[group] = &divergence{node: node}
			}
		case now := <-tick:
			tick = nil
			maps.DeleteFunc(watched, func(_ string, d *divergence) bool { return !d.poll(now) })
		}
		if tick == nil && len(watched) > 0 {
			tick = time.After(divergedEvery)
		}
	}
}

// follower is the part of raftNode that the repair of a diverged log uses. Tests substitute it.
type follower interface {
	view() (raftView, bool)
	giveUpCatchup(askedBefore time.Time) bool
}

// divergence tracks a follower that discards conflicting entries until its Raft log matches that of the leader.
type divergence struct {
	node    follower
	last    uint64    // index of the follower's last log entry
	dropped time.Time // when the follower last discarded an entry
	timeout time.Duration
}

// poll retries a timed-out catch-up request. It returns false once the follower's log grows, and so matches the leader's again.
func (d *divergence) poll(now time.Time) bool {
	view, ok := d.node.view()
	switch {
	case !ok:
		return true // the Raft node's state is locked; retry at the next poll
	case d.dropped.IsZero() || view.last < d.last:
		d.last, d.dropped, d.timeout = view.last, now, initialCatchupTimeout
	case view.last > d.last || now.Sub(d.dropped) > divergedFor:
		return false
	}
	if d.node.giveUpCatchup(now.Add(-d.timeout)) {
		d.timeout *= 2
	}
	return true
}
