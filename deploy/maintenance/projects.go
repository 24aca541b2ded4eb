package maintenance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/deploy/node/task"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/tick"
	"dms/tenancy/registry"
)

// ConfiguredProjects creates the projects that the configuration names.
type ConfiguredProjects struct {
	Projects  *registry.Registry
	Limits    tenancy.Limits
	BoundOnly map[tenancy.ProjectID]bool
	Log       *slog.Logger

	mu      sync.Mutex // guards pending
	pending []tenancy.Project
}

const (
	// startupAttempts is how often a start retries transient errors before it continues without a project.
	startupAttempts = 20
	pendingInterval = 10 * time.Second
)

// Start creates the projects of access_keys and tenants.bound_only. Failures do not stop the node, and are retried in the background.
func (c *ConfiguredProjects) Start(ctx context.Context, tasks *task.Group, keys []accesskey.Key) error {
	c.Want(keys)
	err := c.CreatePending(ctx)
	for i := 0; i < startupAttempts && err != nil && task.Transient(err) && tick.Sleep(ctx, task.RetryInterval); i++ {
		err = c.CreatePending(ctx)
	}
	tasks.Go(func(ctx context.Context) { c.retryPendingProjects(ctx, err) })
	return task.Retry(ctx, c.Log, "apply tenants.bound_only", c.applyBoundOnly)
}

func (c *ConfiguredProjects) retryPendingProjects(ctx context.Context, err error) {
	for logged := ""; ctx.Err() == nil; err = c.CreatePending(ctx) {
		if err != nil && err.Error() != logged {
			logged = err.Error()
			c.Log.Error("failed to create configured projects; serving the others and retrying", "err", err)
		}
		if !tick.Sleep(ctx, pendingInterval) {
			return
		}
	}
}

// Want sets the pending projects to those of the keys, in order, followed by those of tenants.bound_only.
func (c *ConfiguredProjects) Want(keys []accesskey.Key) {
	var all []tenancy.Project
	for _, k := range keys {
		all = append(all, tenancy.Project{ID: k.Project, Name: k.ProjectName, Limits: c.Limits})
	}
	for _, id := range slices.Sorted(maps.Keys(c.BoundOnly)) {
		all = append(all, tenancy.Project{ID: id, Limits: c.Limits})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = all
}

// CreatePending tries once to create each pending project.
func (c *ConfiguredProjects) CreatePending(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	c.pending = slices.DeleteFunc(c.pending, func(p tenancy.Project) bool {
		_, err := c.Projects.Project(p.ID)
		if errors.Is(err, tenancy.ErrNoProject) {
			err = createAbsent(ctx, c.Projects, p)
		}
		if err == nil || closedProject(err) {
			return true
		}
		errs = append(errs, err)
		return false
	})
	return errors.Join(errs...)
}

// applyBoundOnly updates existing projects. The registry applies the setting to those that it creates later.
func (c *ConfiguredProjects) applyBoundOnly(ctx context.Context) error {
	for id, only := range c.BoundOnly {
		err := c.Projects.SetBoundOnly(ctx, id, only)
		if err != nil && !closedProject(err) && !errors.Is(err, tenancy.ErrNoProject) {
			return fmt.Errorf("tenants.bound_only: %w", err)
		}
	}
	return nil
}

// closedProject reports whether the error is about a project that exists but admits no callers.
func closedProject(err error) bool {
	return errors.Is(err, stored.ErrUnreadable) || errors.Is(err, registry.ErrRestoring)
}

// createAbsent creates a project that this node's cache lacks. An existing one is provisioned with its stored limits.
func createAbsent(ctx context.Context, reg *registry.Registry, p tenancy.Project) error {
	err := reg.Create(ctx, p)
	if errors.Is(err, tenancy.ErrExists) {
		_, err = reg.Admit(ctx, p.ID, p.Name)
	}
	if errors.Is(err, tenancy.ErrNoProject) { // the project is being deleted, or a corrupt replica was briefly the leader
		return fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
	}
	return err
}
