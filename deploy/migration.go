package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dms/deploy/engine"
	"dms/deploy/internal/membership"
	"dms/deploy/internal/noderpc"
	"dms/mapping/control"
	"dms/tenancy"
	"dms/tenancy/registry"
	"dms/tenancy/streams"
)

// In data of format 1, consumers and cursors serve the groups. Versions up to ca962f0 write it. In
// format 2 the home of each queue does. While a node of such a version runs, it alone serves
// groups. When none runs any more, the others take over the groups, and older versions refuse to
// start.

const (
	migrationTopic = "takeover"
	servedKey      = "groups" // record of who serves them
	migrationEvery = time.Second
	// absentFor is how long a node must be silent before it counts as down.
	absentFor = 30 * time.Second
)

// served records who serves groups. Without the record, consumers do.
type served struct {
	By string `json:"by"`
}

const byHomes = "homes"

// migration moves groups from consumers to homes.
type migration struct {
	node    string
	nodes   int
	store   *control.Store
	shutOut func(context.Context) error // older versions
	prepare func(context.Context) error // makes room for what homes store, and shuts out older versions
	log     *slog.Logger
	lonely  time.Time // since when all nodes that can be heard are ready, but some cannot
}

// beginWithHomes lets a new cluster begin with homes, if it has never had a project. It asks twice,
// because a new leader of the cluster may not know of a project yet.
func (n *Node) beginWithHomes(ctx context.Context) error {
	if !n.fresh {
		return nil
	}
	for i := range 2 {
		if i > 0 && !streams.Sleep(ctx, time.Second) {
			return context.Cause(ctx)
		}
		if made, err := registry.Made(ctx, n.own); err != nil || made {
			return err
		}
	}
	if err := n.control.RaiseFormat(ctx, engine.FormatDelivery); err != nil {
		return err
	}
	return (&migration{store: n.control}).done(ctx)
}

// begin reports whether a node that starts may serve groups. If there is no other node, it takes
// them over.
func (m *migration) begin(ctx context.Context) (bool, error) {
	homes, err := m.atHomes(ctx)
	if err != nil || homes {
		return homes, errors.Join(err, m.shutOut(ctx))
	}
	if m.nodes > 1 {
		return false, nil
	}
	return true, m.take(ctx)
}

func (m *migration) atHomes(ctx context.Context) (bool, error) {
	r, err := m.store.Get(ctx, servedKey)
	if err != nil || r.Revision == 0 {
		return false, err
	}
	var now served
	if err := json.Unmarshal(r.Value, &now); err != nil {
		return false, fmt.Errorf("read the consumer-group migration state: %w", err)
	}
	return now.By == byHomes, nil
}

// take gives all groups to homes.
func (m *migration) take(ctx context.Context) error {
	if err := m.prepare(ctx); err != nil {
		return err
	}
	return m.done(ctx)
}

// done records that homes serve the groups.
func (m *migration) done(ctx context.Context) error {
	b, err := json.Marshal(served{By: byHomes})
	if err != nil {
		return err
	}
	if _, err := m.store.Put(ctx, servedKey, b, 0); err != nil && !errors.Is(err, control.ErrConflict) { // another node was faster
		return err
	}
	return nil
}

// beginMigration finds out who serves groups, before this node does.
func (n *Node) beginMigration(ctx context.Context) (stop, error) {
	n.migration = &migration{
		node: n.config.Node, nodes: n.apiNodes, store: n.control, shutOut: n.tenants.registry.ShutOut, prepare: n.prepareHomes, log: n.log,
	}
	return nil, retry(ctx, n.log, "read the consumer-group migration state", func(ctx context.Context) (err error) {
		n.homes, err = n.migration.begin(ctx)
		return err
	})
}

// followMigration tells other nodes that this one knows homes. When all nodes do, it takes over the
// groups.
func (n *Node) followMigration(context.Context) (stop, error) {
	m := n.migration
	end, err := n.control.Serve(migrationTopic, n.config.Node, func(context.Context) ([][]byte, error) { return [][]byte{{}}, nil }, func(err error) {
		m.log.LogAttrs(n.background.ctx, slog.LevelWarn, "failed to report this node's version", slog.Any("err", err))
	})
	if err != nil {
		return nil, err
	}
	if n.homes {
		return closing(end), nil
	}
	n.background.start(func(ctx context.Context) {
		for streams.Sleep(ctx, migrationEvery) {
			homes, err := m.attempt(ctx)
			if homes {
				n.broker.ServeGroups()
				m.log.LogAttrs(ctx, slog.LevelInfo, "consumer groups migrated to queue coordinators; rollback to 0.1.0 is no longer possible")
				return
			}
			if err != nil && ctx.Err() == nil {
				m.log.LogAttrs(ctx, slog.LevelWarn, "cannot migrate consumer groups yet; will retry", slog.Any("err", err))
			}
		}
	})
	return closing(end), nil
}

// attempt takes over all groups if no node serves them in another way. It reports whether homes
// serve them.
func (m *migration) attempt(ctx context.Context) (bool, error) {
	if homes, err := m.atHomes(ctx); err != nil || homes {
		return homes, err
	}
	ready, err := m.store.AskAbout(ctx, migrationTopic, "", m.nodes, noderpc.Timeout)
	if err != nil {
		return false, err
	}
	if len(ready) < m.nodes {
		heard, err := membership.Ping(ctx, m.store, m.nodes) // which every version answers
		if err != nil || len(ready) <= m.nodes/2 || len(heard) > len(ready) {
			m.lonely = time.Time{}
			return false, err
		}
		if m.lonely.IsZero() {
			m.lonely = time.Now()
		}
		if time.Since(m.lonely) < absentFor {
			return false, nil
		}
	}
	err = m.take(ctx)
	return err == nil, err
}

// prepareHomes keeps versions from starting that do not know homes, and makes room for what homes
// store.
func (n *Node) prepareHomes(ctx context.Context) error {
	if err := n.control.RaiseFormat(ctx, engine.FormatHomes); err != nil {
		return err
	}
	if err := n.tenants.registry.ShutOut(ctx); err != nil {
		return err
	}
	for _, p := range n.tenants.registry.Known() {
		if _, err := n.tenants.registry.Project(p.ID); err != nil {
			continue // it is being made or deleted
		}
		if err := n.tenants.accounts.Provision(ctx, p); err != nil && !errors.Is(err, tenancy.ErrNoProject) {
			return err
		}
	}
	return nil
}
