package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/deploy/upgrade"
	"dms/tenancy/storage/control"
	"dms/tenancy/storage/kv"
)

// startMigration makes sure that no release before the previous one is running, and then brings the control account and the
// data format to this release. The caller finishes the migration after it has opened the project registry.
func startMigration(ctx context.Context, s *sequence, h *host, plane *controlPlane) (*upgrade.Migration, error) {
	migration := &upgrade.Migration{
		Nodes: plane.nodes, Records: plane.records, Control: plane.conn, Connected: h.connectedPeers,
		Progress: func(text string) { h.status.progress.Set(h.log, text) },
	}
	if err := s.serve("older nodes", migration.Serve); err != nil {
		return nil, err
	}
	if err := excludeOlderNodes(ctx, h, plane, migration); err != nil {
		return nil, err
	}

	s.begin("own account limits")
	if err := provisionControlAccount(ctx, h.environment, plane); err != nil {
		return nil, err
	}

	s.begin("data format")
	if err := raiseFormat(ctx, h.log, plane.records); err != nil {
		return nil, err
	}
	return migration, nil
}

// excludeOlderNodes fails if a node of a release before the previous one is running. A new node then withdraws from the cluster,
// because its embedded server has already joined and would count towards the quorum.
func excludeOlderNodes(ctx context.Context, h *host, plane *controlPlane, migration *upgrade.Migration) error {
	defer h.status.progress.Clear()
	err := migration.AwaitPeers(ctx)
	if !errors.Is(err, upgrade.ErrOlderNode) {
		return err
	}
	failed := membership.Withdraw(ctx, plane.nodes, plane.records, plane.system)
	if failed != nil {
		return fmt.Errorf(`%w, but this node may count towards the quorum: run "dms node remove %s" if it is new (%v)`, err, h.config.Node, failed)
	}
	return err
}

// provisionControlAccount applies the limits of this version and configuration.
func provisionControlAccount(ctx context.Context, env *environment, plane *controlPlane) error {
	return task.Retry(ctx, env.log, "provision the control account", func(ctx context.Context) error {
		return plane.accounts.Provision(ctx, servers.ControlProject(env.config, plane.maxStore))
	})
}

// raiseFormat cannot be undone: releases 0.2.0 to 0.5.0 then refuse to start.
func raiseFormat(ctx context.Context, log *slog.Logger, records *kv.Bucket) error {
	return task.Retry(ctx, log, "raise the data format", func(ctx context.Context) error {
		before, err := control.Format(ctx, records)
		if err != nil || before >= upgrade.Format {
			return err
		}
		log.InfoContext(ctx, "raising the data format; versions before 0.6.0 cannot start afterwards", "from", before, "to", upgrade.Format)
		return control.RaiseFormat(ctx, records, upgrade.Format)
	})
}

// checkPeerVersion fails the node if it meets an older release, such as one that was partitioned during the migration. That
// node may misread the data, so this one does not add to its quorum.
func (r *runState) checkPeerVersion(node, version string) {
	if err := upgrade.CheckPeer(node, version); err != nil && r.failure.Err() == nil {
		r.fail(err)
	}
}
