package engine

import (
	"context"
	"strconv"
	"strings"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// A coalesced heartbeat is one message that replaces the heartbeats of all idle Raft groups that a server leads. Its
// first line is the leader's Raft ID. Each further line has a group's name, term and last index. A response has the
// peer's Raft ID, a newline, and one status byte per group.
const (
	coalescedSubject = "dms.rollcall"
	// After this wait for responses, individual heartbeats still arrive in time: nats-server considers a replica current for 3 s.
	minCoalescedTimeout = heartbeatGrace
	// Each group extends the wait, because many individual heartbeats would saturate the CPU and delay later responses too.
	coalescedTimeoutPerGroup = 3 * time.Millisecond
	maxCoalescedTimeout      = 1500 * time.Millisecond

	statusCurrent   = 's' // the replica follows the sender, is at the same log position, and has recorded the heartbeat
	statusDiffers   = 'o' // the replica's state differs, so it needs its own Raft heartbeat
	statusNoReplica = '-' // the peer has no replica of the Raft group
)

// heartbeatCoalescer sends a server's coalesced heartbeats and responds to those of its peers.
type heartbeatCoalescer struct {
	self      string // this server's Raft ID
	others    func() int
	nodes     raftNodes
	conn      *nats.Conn
	inbox     string
	responses *nats.Subscription
	sent      int
}

// startCoalescer returns a heartbeatCoalescer that responds to the peers' coalesced heartbeats until conn closes.
func (m *Server) startCoalescer(conn *nats.Conn) (r *heartbeatCoalescer, err error) {
	r = &heartbeatCoalescer{self: m.server.Node(), others: m.server.NumRemotes, nodes: m.nodes, conn: conn, inbox: conn.NewInbox()}
	if r.responses, err = conn.SubscribeSync(r.inbox + ".*"); err == nil {
		_, err = conn.Subscribe(coalescedSubject, func(call *nats.Msg) {
			_ = call.Respond(r.respond(string(call.Data))) // if the response is lost, the leader sends individual heartbeats
		})
	}
	return r, err
}

func (r *heartbeatCoalescer) respond(call string) []byte {
	leader, groups, _ := strings.Cut(call, "\n")
	response := []byte(r.self + "\n")
	for line := range strings.Lines(groups) {
		group, position, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch node := r.nodes.Of(group); {
		case node == nil:
			response = append(response, statusNoReplica)
		case natspriv.RecordLeaderContact(node, leader, position):
			response = append(response, statusCurrent)
		default:
			response = append(response, statusDiffers)
		}
	}
	return response
}

// send sends one coalesced heartbeat for idle groups that this server leads. It returns those that still need their own.
func (r *heartbeatCoalescer) send(ctx context.Context, idle []server.RaftNode) (left []server.RaftNode) {
	var called []server.RaftNode
	var positions []string
	payload := []byte(r.self + "\n")
	for _, n := range idle {
		position, ok := natspriv.LeaderPosition(n)
		if !ok || n.Group() == metaGroup {
			left = append(left, n)
			continue
		}
		called, positions = append(called, n), append(positions, position)
		payload = append(payload, n.Group()+" "+position+"\n"...)
	}
	if len(called) == 0 {
		return left
	}
	statuses := r.request(ctx, payload, len(called))
	for i, n := range called {
		if followers, ok := currentFollowers(statuses, i); !ok || !natspriv.RecordFollowerContact(n, positions[i], followers) {
			left = append(left, n)
		}
	}
	return left
}

// request broadcasts a coalesced heartbeat, and returns the status bytes by Raft ID. It returns nil unless all connected peers respond,
// because a silent peer may need a heartbeat to join a group.
func (r *heartbeatCoalescer) request(ctx context.Context, payload []byte, groups int) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, min(max(minCoalescedTimeout, time.Duration(groups)*coalescedTimeoutPerGroup), maxCoalescedTimeout))
	defer cancel()
	r.sent++
	reply := r.inbox + "." + strconv.Itoa(r.sent)
	if r.conn.PublishRequest(coalescedSubject, reply, payload) != nil {
		return nil
	}
	all := make(map[string]string)
	for len(all) < r.others() {
		m, err := r.responses.NextMsgWithContext(ctx)
		if err != nil {
			return nil
		}
		if member, statuses, _ := strings.Cut(string(m.Data), "\n"); m.Subject == reply && len(statuses) == groups {
			all[member] = statuses
		}
	}
	return all
}

// currentFollowers returns the peers that are current in the group at an index. ok is false if none is, or if any replica differs.
func currentFollowers(statuses map[string]string, group int) (members []string, ok bool) {
	for member, of := range statuses {
		switch of[group] {
		case statusCurrent:
			members = append(members, member)
		case statusNoReplica:
		default:
			return nil, false
		}
	}
	return members, len(members) > 0
}
