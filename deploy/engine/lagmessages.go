package engine

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
)

// The messages about lagging followers, all in the system account.
const (
	// coalesceSubject carries a coalesceNotice from a stream's leader to all nodes.
	coalesceSubject = "dms.lag.gather"
	// positionPrefix is followed by a follower's Raft ID. The request is a Raft group, and the response its last index.
	positionPrefix = "dms.lag.position."
	// behindSubject asks all servers about one. The request is its Raft ID. Each response is the number of Raft groups in
	// which it is behind.
	behindSubject = "dms.lag.behind"

	lagResponseTimeout = 300 * time.Millisecond
)

type coalesceNotice struct {
	Account string        `json:"account"` // its name
	Stream  string        `json:"stream"`
	Period  time.Duration `json:"period"`
}

// OnCoalesce calls f when the leader of a stream asks all nodes to release their writes to it only once per period. The leader
// repeats that about twice a second, and ends it with a period of 0. system is a connection to the system account.
func OnCoalesce(system *nats.Conn, f func(account, stream string, period time.Duration)) (stop func(), err error) {
	sub, err := system.Subscribe(coalesceSubject, func(m *nats.Msg) {
		var n coalesceNotice
		if json.Unmarshal(m.Data, &n) == nil {
			f(n.Account, n.Stream, min(n.Period, maxCoalescePeriod))
		}
	})
	if err != nil {
		return nil, err
	}
	return func() { _ = sub.Unsubscribe() }, nil // which fails only when the connection is gone
}

func (w *lagWatch) announce(group string, period time.Duration) {
	if name, ok := w.names.find(group, true); ok {
		notice, _ := json.Marshal(coalesceNotice{name.account, name.stream, period}) // strings and a number cannot fail
		_ = w.conn.Publish(coalesceSubject, notice)                                  // the next decision repeats a lost notice
	}
}

// serveRequests responds to the other servers until the connection closes. They time out if a response is lost.
func (w *lagWatch) serveRequests() error {
	self := w.member.server.Node()
	_, err := w.conn.Subscribe(positionPrefix+self, func(m *nats.Msg) {
		group := string(m.Data)
		node := w.nodes.Of(group)
		if node == nil {
			return
		}
		if _, busy := w.asked.LoadOrStore(group, nil); !busy {
			go func() { // ends with the server; waits for the Raft node's lock
				index, _, _ := node.Progress()
				w.asked.Delete(group)
				_ = m.Respond(strconv.AppendUint(nil, index, 10))
			}()
		}
	})
	if err != nil {
		return err
	}
	_, err = w.conn.Subscribe(behindSubject, func(m *nats.Msg) {
		peer := string(m.Data)
		if peer == self {
			return
		}
		var groups int64
		for _, all := range w.member.lags.Range {
			if all.(map[string]measuredLag)[peer].behind {
				groups++
			}
		}
		_ = m.Respond(strconv.AppendInt(nil, groups, 10))
	})
	return err
}

// askCatchingUp updates the positions of the followers that are catching up, because nats-server does not track them then.
func (w *lagWatch) askCatchingUp(ctx context.Context, group string, positions map[string]followerPosition) {
	ctx, cancel := context.WithTimeout(ctx, lagResponseTimeout)
	defer cancel()
	for id, p := range positions {
		if !p.catchingUp {
			continue
		}
		if m, err := w.conn.RequestWithContext(ctx, positionPrefix+id, []byte(group)); err == nil {
			stored, _ := strconv.ParseUint(string(m.Data), 10, 64)
			positions[id] = followerPosition{max(p.stored, stored), true}
		}
	}
}

// countBehind returns the number of Raft groups whose leaders report that this server is behind.
func (m *Server) countBehind(ctx context.Context, system *nats.Conn) (behind int, err error) {
	responses, err := system.SubscribeSync(system.NewInbox())
	if err != nil {
		return 0, err
	}
	defer responses.Unsubscribe() //nolint:errcheck // it fails only when the connection is gone
	if err := system.PublishRequest(behindSubject, responses.Subject, []byte(m.server.Node())); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, lagResponseTimeout)
	defer cancel()
	for range m.server.NumRemotes() {
		response, err := responses.NextMsgWithContext(ctx)
		if err != nil {
			break // a server is slow, or has just stopped
		}
		groups, _ := strconv.Atoi(string(response.Data))
		behind += groups
	}
	return behind, nil
}
