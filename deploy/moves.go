package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dms/deploy/engine"
	"dms/mapping/control"
	"dms/monitor/cluster"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	movesEvery = 2 * time.Second
	// movesAtOnce is how many replicas a node moves at a time. Each is copied whole.
	movesAtOnce = 4
	// askedFor is after how long a move is asked for again.
	askedFor = 15 * time.Second
	// silentFor is for how long a member that has left must be silent before the others forget it.
	silentFor = 10 * time.Second

	evacuateSubject = "$JS.API.STREAM.PEER.EVACUATE."
	moveWithin      = 5 * time.Second
)

// moves gives replicas of this node to others: all when it leaves the cluster, and some when it has more
// than the others, as after a node was added. JetStream makes the new replica before it removes this one.
type moves struct {
	store    *control.Store
	one      oneMember
	accounts *accounts.Accounts
	cluster  *clusterState
	node     string
	left     func() // called once, when the node has left
	log      *slog.Logger

	asked    map[stall]time.Time // moves that are not done
	empty    int                 // how often in a row there was nothing left to move
	balanced time.Time           // when all nodes were last compared
}

// startMoves watches who is to leave the cluster. In dms dev nobody can.
func (n *Node) startMoves(context.Context) (stop, error) {
	one, ok := n.storage.(oneMember)
	if !ok {
		return nil, nil
	}
	m := &moves{
		store: n.control, one: one, accounts: n.tenants.accounts, cluster: n.cluster, node: n.config.Node, log: n.log,
		asked: make(map[stall]time.Time),
		left: func() {
			if err := n.markFolderLeft(); err != nil {
				n.log.Error("the data folder cannot be marked", "err", err)
			}
			n.fail(errLeft)
		},
	}
	return closing(n.background.every(movesEvery, func(ctx context.Context) {
		if err := m.look(ctx); err != nil && ctx.Err() == nil {
			m.log.LogAttrs(ctx, slog.LevelWarn, "replicas cannot be moved at the moment", slog.Any("err", err))
		}
	})), nil
}

func (m *moves) look(ctx context.Context) error {
	member := m.one.Member()
	if member == nil || m.left == nil {
		return nil
	}
	all, _, err := readDepartures(ctx, m.store)
	if err != nil {
		return err
	}
	switch own, leaves := all[m.node]; {
	case leaves && !own.Left:
		return m.leave(ctx, member)
	case member.IsClusterLeader():
		err = m.forget(ctx, member, all)
	}
	if err == nil && !all.anyLeaving() && time.Since(m.balanced) > balanceEvery {
		err = m.balance(ctx, member)
	}
	return err
}

// leave moves all replicas, and ends the node when none is left. One may have been made meanwhile, so it
// looks twice.
func (m *moves) leave(ctx context.Context, member *engine.Member) error {
	have, err := member.Replicas()
	if err != nil {
		return err
	}
	if len(have) > 0 {
		m.empty = 0
		return m.move(ctx, have, len(have))
	}
	if m.empty++; m.empty < 3 {
		return nil
	}
	if err := changeDepartures(ctx, m.store, func(d departures) error { d.leave(m.node); return nil }); err != nil {
		return err
	}
	m.log.LogAttrs(ctx, slog.LevelWarn, "this node has left the cluster: all it stored is on other nodes")
	m.left()
	m.left = nil
	return nil
}

// move asks for moves of the first replicas, until so many are on their way as there may be.
func (m *moves) move(ctx context.Context, have []engine.Replica, most int) error {
	var refused []error
	there := make(map[stall]bool, len(have))
	for _, r := range have {
		there[stall{r.Account, r.Stream}] = true
	}
	for k, at := range m.asked {
		if !there[k] || time.Since(at) > askedFor {
			delete(m.asked, k)
		}
	}
	for _, r := range have {
		k := stall{r.Account, r.Stream}
		if len(m.asked) >= min(most, movesAtOnce) {
			break
		}
		if !m.asked[k].IsZero() {
			continue
		}
		m.asked[k] = time.Now() // also if it is refused: the others need not wait for this one
		if err := m.evacuate(ctx, r); err != nil {
			refused = append(refused, fmt.Errorf("move stream %s: %w", r.Stream, err))
		}
	}
	return errors.Join(refused...)
}

// evacuate has another member take the place of this one.
func (m *moves) evacuate(ctx context.Context, r engine.Replica) error {
	conn, err := m.accounts.Connect(ctx, tenancy.ProjectID(r.Name))
	if errors.Is(err, tenancy.ErrNoProject) {
		return nil // it is being deleted
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	err = askJetStream(ctx, conn, evacuateSubject+r.Stream, map[string]string{"peer": m.node})
	if streams.Code(err) == streams.CodeNotMoved {
		return nil // the move is on its way, or no member has told yet that it has room: asked again later
	}
	return err
}

// forget removes the members that have left from the cluster. Only the member that leads the cluster does
// so, since it knows who is silent.
func (m *moves) forget(ctx context.Context, member *engine.Member, all departures) error {
	info, err := member.Jsz(nil)
	if err != nil || info.Meta == nil {
		return err
	}
	left := make(map[string]string) // names by ID
	for name, d := range all {
		if d.Left {
			left[engine.PeerID(name)] = name
		}
	}
	for _, p := range info.Meta.Replicas {
		if name, ok := left[p.Peer]; ok && (p.Offline || p.Active > silentFor) {
			if err := m.cluster.forget(ctx, name); err != nil && !errors.Is(err, cluster.ErrNoMember) {
				return err
			}
		}
	}
	return nil
}

// askJetStream sends a request to JetStream's own API. Without a leader nobody answers.
func askJetStream(ctx context.Context, conn *nats.Conn, subject string, question any) error {
	text, err := json.Marshal(question)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, moveWithin)
	defer cancel()
	m, err := conn.RequestWithContext(ctx, subject, text)
	if err != nil {
		return err
	}
	var answer struct {
		Error *jetstream.APIError `json:"error"`
	}
	if err := json.Unmarshal(m.Data, &answer); err != nil {
		return err
	}
	if answer.Error != nil {
		return answer.Error
	}
	return nil
}
