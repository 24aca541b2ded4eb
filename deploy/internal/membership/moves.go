package membership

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
	// MoveEvery is the interval between calls of Mover.Step.
	MoveEvery = 2 * time.Second
	// movesAtOnce is how many replicas a node moves at a time. Each is copied whole.
	movesAtOnce = 4
	// askedFor is after how long a move is asked for again.
	askedFor = 15 * time.Second
	// silentFor is for how long a member that has left must be silent before the others forget it.
	silentFor = 10 * time.Second

	evacuateSubject = "$JS.API.STREAM.PEER.EVACUATE."
	moveWithin      = 5 * time.Second
)

// MoverOptions configure a Mover.
type MoverOptions struct {
	Store      *control.Store
	Supervisor *engine.Supervisor // of this node's member
	Accounts   *accounts.Accounts
	Tracker    *Tracker
	Node       string
	Left       func() // called once, when the node has left the cluster
	Log        *slog.Logger
}

// Mover moves replicas of this node to others: all of them when the node is retired, and some when it
// has more than its share. JetStream creates the new replica before it removes the old one.
type Mover struct {
	o MoverOptions

	asked    map[streamKey]time.Time // moves in progress
	empty    int                     // consecutive steps with nothing left to move
	balanced time.Time               // when all nodes were last compared
}

type streamKey struct{ account, stream string }

// NewMover returns a mover, which works only during calls of Step.
func NewMover(o MoverOptions) *Mover { return &Mover{o: o, asked: make(map[streamKey]time.Time)} }

// Step starts the moves that are due. Call it every MoveEvery, from one goroutine.
func (m *Mover) Step(ctx context.Context) {
	if err := m.look(ctx); err != nil && ctx.Err() == nil {
		m.o.Log.LogAttrs(ctx, slog.LevelWarn, "failed to move replicas; will retry", slog.Any("err", err))
	}
}

func (m *Mover) look(ctx context.Context) error {
	member := m.o.Supervisor.Member()
	if member == nil || m.o.Left == nil {
		return nil
	}
	all, _, err := readDepartures(ctx, m.o.Store)
	if err != nil {
		return err
	}
	switch own, leaves := all[m.o.Node]; {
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
func (m *Mover) leave(ctx context.Context, member *engine.Member) error {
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
	if err := changeDepartures(ctx, m.o.Store, func(d departures) error { d.leave(m.o.Node); return nil }); err != nil {
		return err
	}
	m.o.Log.LogAttrs(ctx, slog.LevelWarn, "this node has left the cluster; all its replicas have moved to other nodes")
	m.o.Left()
	m.o.Left = nil
	return nil
}

// move asks for moves of the first replicas, until so many are on their way as there may be.
func (m *Mover) move(ctx context.Context, have []engine.Replica, most int) error {
	var refused []error
	there := make(map[streamKey]bool, len(have))
	for _, r := range have {
		there[streamKey{r.Account, r.Stream}] = true
	}
	for k, at := range m.asked {
		if !there[k] || time.Since(at) > askedFor {
			delete(m.asked, k)
		}
	}
	for _, r := range have {
		k := streamKey{r.Account, r.Stream}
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
func (m *Mover) evacuate(ctx context.Context, r engine.Replica) error {
	conn, err := m.o.Accounts.Connect(ctx, tenancy.ProjectID(r.Name))
	if errors.Is(err, tenancy.ErrNoProject) {
		return nil // it is being deleted
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	err = askJetStream(ctx, conn, evacuateSubject+r.Stream, map[string]string{"peer": m.o.Node})
	if streams.Code(err) == streams.CodeNotMoved {
		return nil // the move is on its way, or no member has told yet that it has room: asked again later
	}
	return err
}

// forget removes the members that have left from the cluster. Only the member that leads the cluster does
// so, since it knows who is silent.
func (m *Mover) forget(ctx context.Context, member *engine.Member, all departures) error {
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
			if err := m.o.Tracker.forget(ctx, name); err != nil && !errors.Is(err, cluster.ErrNoMember) {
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
