package deploy

import (
	"context"
	"log/slog"
	"time"

	"dms/deploy/engine"
	"dms/tenancy"
	"dms/tenancy/streams"
)

// batchIDsRetry is the pause after a project could not be enabled. It is the common case on a cluster that can still roll back.
const batchIDsRetry = time.Minute

// usesBatchIDs reports whether a project's bulk requests may store messages without an ID header, which earlier versions cannot
// read. If not, it tries to enable that in the background, so that no send waits for it.
func (n *Node) usesBatchIDs(id tenancy.ProjectID) bool {
	p, err := n.tenants.registry.Project(id)
	if err != nil || p.Delivery {
		return err == nil
	}
	if n.enablingBatchIDs.CompareAndSwap(false, true) {
		n.background.start(func(ctx context.Context) {
			defer n.enablingBatchIDs.Store(false)
			enabled, err := n.enableBatchIDs(ctx, id)
			if err != nil && ctx.Err() == nil {
				n.log.LogAttrs(ctx, slog.LevelInfo, "cannot enable compact bulk messages yet; will retry", slog.String("project", string(id)), slog.Any("err", err))
			}
			if !enabled {
				streams.Sleep(ctx, batchIDsRetry)
			}
		})
	}
	return false
}

// enableBatchIDs marks the project, which gives its backups a format that earlier versions reject. It never raises the data
// format: saving a few bytes is no reason to end the possibility of a rollback.
func (n *Node) enableBatchIDs(ctx context.Context, id tenancy.ProjectID) (bool, error) {
	if format, err := n.control.Format(ctx); err != nil || format < engine.FormatDelivery {
		return false, err
	}
	_, err := n.tenants.registry.Change(ctx, id, func(p tenancy.Project) (tenancy.Project, error) {
		p.Delivery = true
		return p, nil
	})
	return err == nil, err
}
