package engine

import (
	"context"
	"maps"
	"regexp"
	"time"
)

// A partitioned or crashed Raft leader may hold log entries that no other replica has. When it rejoins as a follower, it
// discards one such entry per catch-up request. The rest of the new leader's response triggers another request. The
// leader ignores that request because of its subject, so each entry costs a 2 s timeout. Meanwhile the group's quorum
// depends on the other follower.
// Source: nats-server v2.15.3, server/raft.go, processAppendEntry and runCatchup.

// divergedLine matches the warning that nats-server logs, at most once a second, when a follower's Raft log has
// diverged.
var divergedLine = regexp.MustCompile(`^RAFT \[\S+ - (\S+)\] Expected first catchup entry to be a snapshot`)

const (
	// maxDiverged limits how many Raft groups with a diverged log can be queued for repair. A dropped group is queued again
	// with the server's next warning.
	maxDiverged   = 1024
	divergedEvery = 10 * time.Millisecond
	// initialCatchupTimeout is the first timeout of a Raft follower's request for missing log entries. It doubles until a
	// response arrives, to allow for a slow leader.
	initialCatchupTimeout = 20 * time.Millisecond
	// divergedFor is how long a Raft follower with a diverged log is monitored after it last discarded an entry. This time
	// exceeds the heartbeat interval.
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

// poll retries a timed-out catch-up request, and reports whether the follower still needs monitoring. Monitoring ends once
// the follower's log grows, because it then matches the Raft leader's log again.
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
