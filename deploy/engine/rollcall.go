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

// A roll call is one message in place of the heartbeats of all groups that rest under one leader. Its first line is the Raft ID of
// that member, and each other one the name and the standing of a group. An answer is the Raft ID of another member, a line
// break, and one mark for each group.
const (
	rollCallSubject = "dms.rollcall"
	// rollCallWithin is how long answers may take. With it, and with the time that beatAll takes, a heartbeat
	// still comes within the 3 s for which the server takes a replica for current.
	rollCallWithin = beatLate
	// A call for many groups waits longer. Their real heartbeats would saturate the CPU, and make every later answer late, too.
	rollCallPerGroup = 3 * time.Millisecond
	longestRollCall  = 1500 * time.Millisecond

	markSame   = 's' // it follows the caller, has the same standing, and has taken the call for a heartbeat
	markOther  = 'o' // it needs a real one
	markAbsent = '-' // it has no replica
)

// rollCalls are those that a member makes and answers.
type rollCalls struct {
	self    string // Raft ID
	others  func() int
	nodes   raftNodes
	conn    *nats.Conn
	inbox   string
	answers *nats.Subscription
	calls   int
}

// openRollCalls has the member answer until the connection is closed.
func (m *Member) openRollCalls(nodes raftNodes) (*rollCalls, error) {
	conn, err := m.SystemConn(nats.NoEcho())
	if err != nil {
		return nil, err
	}
	r := &rollCalls{self: m.server.Node(), others: m.server.NumRemotes, nodes: nodes, conn: conn, inbox: conn.NewInbox()}
	if r.answers, err = conn.SubscribeSync(r.inbox + ".*"); err == nil {
		_, err = conn.Subscribe(rollCallSubject, func(call *nats.Msg) {
			_ = call.Respond(r.answer(string(call.Data))) // who gets no answer sends heartbeats
		})
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return r, nil
}

func (r *rollCalls) answer(call string) []byte {
	leader, groups, _ := strings.Cut(call, "\n")
	answer := []byte(r.self + "\n")
	for line := range strings.Lines(groups) {
		group, standing, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch node := r.nodes.Of(group); {
		case node == nil:
			answer = append(answer, markAbsent)
		case natspriv.HearLeader(node, leader, standing):
			answer = append(answer, markSame)
		default:
			answer = append(answer, markOther)
		}
	}
	return answer
}

// call makes a roll call for groups that the member leads. It returns those that need a real heartbeat.
func (r *rollCalls) call(ctx context.Context, resting []server.RaftNode) (left []server.RaftNode) {
	var called []server.RaftNode
	var standings []string
	roll := []byte(r.self + "\n")
	for _, n := range resting {
		standing, ok := natspriv.LeaderStanding(n)
		if !ok || n.Group() == clusterGroup {
			left = append(left, n)
			continue
		}
		called, standings = append(called, n), append(standings, standing)
		roll = append(roll, n.Group()+" "+standing+"\n"...)
	}
	if len(called) == 0 {
		return left
	}
	marks := r.ask(ctx, roll, len(called))
	for i, n := range called {
		if followers, ok := present(marks, i); !ok || !natspriv.HearFollowers(n, standings[i], followers) {
			left = append(left, n)
		}
	}
	return left
}

// ask returns the marks of all members that are connected, by their Raft IDs, or none. One that is silent may be waiting for a
// heartbeat of a group which it is to join, and whose leader does not know that.
func (r *rollCalls) ask(ctx context.Context, roll []byte, groups int) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, min(max(rollCallWithin, time.Duration(groups)*rollCallPerGroup), longestRollCall))
	defer cancel()
	r.calls++
	reply := r.inbox + "." + strconv.Itoa(r.calls)
	if r.conn.PublishRequest(rollCallSubject, reply, roll) != nil {
		return nil
	}
	all := make(map[string]string)
	for len(all) < r.others() {
		m, err := r.answers.NextMsgWithContext(ctx)
		if err != nil {
			return nil
		}
		if member, marks, _ := strings.Cut(string(m.Data), "\n"); m.Subject == reply && len(marks) == groups {
			all[member] = marks
		}
	}
	return all
}

// present returns the members that have a replica of a group, if none of them needs a heartbeat.
func present(marks map[string]string, group int) (members []string, ok bool) {
	for member, of := range marks {
		switch of[group] {
		case markSame:
			members = append(members, member)
		case markAbsent:
		default:
			return nil, false
		}
	}
	return members, len(members) > 0
}
