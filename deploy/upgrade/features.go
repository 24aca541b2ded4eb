package upgrade

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"dms/deploy/node/task"
	"dms/tenancy"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"
)

// Features records which features each project uses. The flags select the format of the project's backups, so that no release
// restores data that it would misread.
type Features struct {
	Projects *registry.Registry
	Tasks    *task.Group
	Log      *slog.Logger

	enablingBatchIDs atomic.Bool // also set during the pause after a failure
}

// UseCopies provisions the project's account again, because releases before 0.4.0 gave it no room for the stream of copies.
func (f *Features) UseCopies(ctx context.Context, id tenancy.ProjectID) error {
	return f.change(ctx, id, func(*tenancy.Project) {})
}

// UseTargets also gives the account room for topics, and enables the delivery scan.
func (f *Features) UseTargets(ctx context.Context, id tenancy.ProjectID) error {
	return f.mark(ctx, id, func(p *tenancy.Project) { p.PubSub = true })
}

// UseDelivery records delivery policies and HTTP targets.
func (f *Features) UseDelivery(ctx context.Context, id tenancy.ProjectID) error {
	return f.mark(ctx, id, func(p *tenancy.Project) { p.PubSub, p.Delivery = true, true })
}

// UseAuthorization records the Authorization values of HTTP targets.
func (f *Features) UseAuthorization(ctx context.Context, id tenancy.ProjectID) error {
	return f.mark(ctx, id, func(p *tenancy.Project) { p.PubSub, p.Delivery, p.TargetAuthorization = true, true, true })
}

// batchIDsRetry is the pause after a project's record could not be changed.
const batchIDsRetry = time.Minute

// UsesBatchIDs reports whether a project's bulk requests may store messages without an ID header. If not, it records that
// feature in the background, so that no send waits for it.
func (f *Features) UsesBatchIDs(id tenancy.ProjectID) bool {
	p, err := f.Projects.Project(id)
	if err != nil || p.Delivery {
		return err == nil
	}
	if f.enablingBatchIDs.CompareAndSwap(false, true) {
		f.Tasks.Go(func(ctx context.Context) {
			defer f.enablingBatchIDs.Store(false)
			if err := f.change(ctx, id, func(p *tenancy.Project) { p.Delivery = true }); err != nil && ctx.Err() == nil {
				f.Log.LogAttrs(ctx, slog.LevelInfo, "cannot enable compact bulk messages yet; will retry", slog.String("project", string(id)), slog.Any("err", err))
				jsclient.Sleep(ctx, batchIDsRetry)
			}
		})
	}
	return false
}

// mark is change, but needs no I/O if the flags are already set.
func (f *Features) mark(ctx context.Context, id tenancy.ProjectID, set func(*tenancy.Project)) error {
	if p, err := f.Projects.Project(id); err == nil {
		before := p
		if set(&p); p == before {
			return nil
		}
	}
	return f.change(ctx, id, set)
}

func (f *Features) change(ctx context.Context, id tenancy.ProjectID, set func(*tenancy.Project)) error {
	_, err := f.Projects.Change(ctx, id, func(p tenancy.Project) (tenancy.Project, error) {
		set(&p)
		return p, nil
	})
	return err
}
