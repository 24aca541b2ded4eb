package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"dms/deploy/engine"
	"dms/monitor/cluster"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// MoveEvery is the interval between calls of Mover.Step.
	MoveEvery = 2 * time.Second
	// movesAtOnce is how many replicas a node moves at a time. Each is copied whole.
	movesAtOnce = 4
	// moveRetry is the time after which a move is requested again.
	moveRetry = 15 * time.Second
	// silentFor is how long a departed member must be unreachable before it is removed from the meta group.
	silentFor = 10 * time.Second

	evacuateSubject = "$JS.API.STREAM.PEER.EVACUATE."
	apiTimeout      = 5 * time.Second
)

type MoverOptions struct {
	Store      *kv.Bucket
	Supervisor *engine.Supervisor // of this node's embedded server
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

	requested map[streamKey]time.Time // moves in progress
	empty     int                     // consecutive steps with nothing left to move
	balanced  time.Time               // when all nodes were last compared
}

type streamKey struct{ account, stream string }

// NewMover returns a mover, which works only during calls of Step.
func NewMover(o MoverOptions) *Mover { return &Mover{o: o, requested: make(map[streamKey]time.Time)} }

// Step starts the moves that are due. Call it every MoveEvery, from one goroutine.
func (m *Mover) Step(ctx context.Context) {
	if err := m.step(ctx); err != nil && ctx.Err() == nil {
		m.o.Log.LogAttrs(ctx, slog.LevelWarn, "failed to move replicas; will retry", slog.Any("err", err))
	}
}

func (m *Mover) step(ctx context.Context) error {
	member := m.o.Supervisor.Server()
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
		err = m.removeDeparted(ctx, member, all)
	}
	if err == nil && !all.anyLeaving() && time.Since(m.balanced) > balanceEvery {
		err = m.balance(ctx, member)
	}
	return err
}

// leave moves all replicas away and stops the node. It waits for several empty checks, as new replicas may still be placed here.
func (m *Mover) leave(ctx context.Context, member *engine.Server) error {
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
	if err := changeDepartures(ctx, m.o.Store, func(d departures) { d.leave(m.o.Node) }); err != nil {
		return err
	}
	m.o.Log.LogAttrs(ctx, slog.LevelWarn, "this node has left the cluster; all its replicas have moved to other nodes")
	m.o.Left()
	m.o.Left = nil
	return nil
}

// move requests moves of the first replicas, until most or movesAtOnce are in progress.
func (m *Mover) move(ctx context.Context, have []engine.Replica, limit int) error {
	var errs []error
	present := make(map[streamKey]bool, len(have))
	for _, r := range have {
		present[streamKey{r.Account, r.Stream}] = true
	}
	maps.DeleteFunc(m.requested, func(k streamKey, at time.Time) bool { return !present[k] || time.Since(at) > moveRetry })
	for _, r := range have {
		k := streamKey{r.Account, r.Stream}
		if len(m.requested) >= min(limit, movesAtOnce) {
			break
		}
		if !m.requested[k].IsZero() {
			continue
		}
		m.requested[k] = time.Now() // even after a rejection, so that the other streams get their turn
		if err := m.evacuate(ctx, r); err != nil {
			errs = append(errs, fmt.Errorf("move stream %s: %w", r.Stream, err))
		}
	}
	return errors.Join(errs...)
}

func (m *Mover) evacuate(ctx context.Context, r engine.Replica) error {
	conn, err := m.o.Accounts.Connect(ctx, tenancy.ProjectID(r.Name))
	if errors.Is(err, tenancy.ErrNoProject) {
		return nil // it is being deleted
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	err = requestJetStream(ctx, conn, evacuateSubject+r.Stream, map[string]string{"peer": m.o.Node})
	if jsclient.Code(err) == jsclient.CodeNotMoved {
		return nil // the move is in progress, or no member has reported free space yet; it is retried later
	}
	return err
}

// removeDeparted removes departed members from the meta group. It runs on the meta leader, which alone knows the unreachable peers.
func (m *Mover) removeDeparted(ctx context.Context, member *engine.Server, all departures) error {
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
			if err := m.o.Tracker.removePeer(ctx, name); err != nil && !errors.Is(err, cluster.ErrNoMember) {
				return err
			}
		}
	}
	return nil
}

// requestJetStream calls the JetStream API. Without a leader the request times out.
func requestJetStream(ctx context.Context, conn *nats.Conn, subject string, request any) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	m, err := conn.RequestWithContext(ctx, subject, jsclient.JSON(request))
	if err != nil {
		return err
	}
	var response struct {
		Error *jetstream.APIError `json:"error"`
	}
	if err := json.Unmarshal(m.Data, &response); err != nil {
		return err
	}
	if response.Error != nil {
		return response.Error
	}
	return nil
}
