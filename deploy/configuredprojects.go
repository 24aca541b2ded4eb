package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/accesskey"
	"dms/tenancy/registry"
	"dms/tenancy/stored"
	"dms/tenancy/streams"
)

const (
	// startupAttempts is how often a start retries transient errors before it continues without a project.
	startupAttempts = 20
	pendingInterval = 10 * time.Second
)

// configuredProjects tracks the projects that the configuration names and that may not exist yet.
type configuredProjects struct {
	mu      sync.Mutex
	pending []tenancy.Project
}

// applyConfiguredProjects creates the projects of access_keys and tenants.bound_only. Those that cannot be created do not stop
// the node, and are retried in the background.
func (n *Node) applyConfiguredProjects(ctx context.Context) error {
	n.wantProjects(n.accessKeys)
	err := n.createPendingProjects(ctx)
	for i := 0; i < startupAttempts && err != nil && passing(err) && streams.Sleep(ctx, retryEvery); i++ {
		err = n.createPendingProjects(ctx)
	}
	n.background.start(func(ctx context.Context) { n.retryPendingProjects(ctx, err) })
	return retry(ctx, n.log, "apply tenants.bound_only", n.applyBoundOnly)
}

func (n *Node) retryPendingProjects(ctx context.Context, err error) {
	for logged := ""; ctx.Err() == nil; err = n.createPendingProjects(ctx) {
		if err != nil && err.Error() != logged {
			logged = err.Error()
			n.log.Error("failed to create configured projects; serving the others and retrying", "err", err)
		}
		if !streams.Sleep(ctx, pendingInterval) {
			return
		}
	}
}

// wantProjects replaces the pending projects. Those of earlier keys are created first.
func (n *Node) wantProjects(keys []accesskey.Key) {
	var all []tenancy.Project
	for _, k := range keys {
		all = append(all, tenancy.Project{ID: k.Project, Name: k.ProjectName, Limits: n.projectLimits()})
	}
	for _, id := range slices.Sorted(maps.Keys(n.config.Tenants.BoundOnly)) {
		all = append(all, tenancy.Project{ID: id, Limits: n.projectLimits()})
	}
	n.configured.mu.Lock()
	defer n.configured.mu.Unlock()
	n.configured.pending = all
}

func (n *Node) createPendingProjects(ctx context.Context) error {
	n.configured.mu.Lock()
	defer n.configured.mu.Unlock()
	var errs []error
	n.configured.pending = slices.DeleteFunc(n.configured.pending, func(p tenancy.Project) bool {
		_, err := n.tenants.registry.Project(p.ID)
		if errors.Is(err, tenancy.ErrNoProject) {
			err = createAbsent(ctx, n.tenants.registry, p)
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
func (n *Node) applyBoundOnly(ctx context.Context) error {
	for id, only := range n.config.Tenants.BoundOnly {
		err := n.tenants.registry.SetBoundOnly(ctx, id, only)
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

// createAbsent creates a project that this node does not know. If it is there after all, it is finished with the limits that it has.
func createAbsent(ctx context.Context, reg *registry.Registry, p tenancy.Project) error {
	err := reg.Create(ctx, p)
	if errors.Is(err, tenancy.ErrExists) {
		_, err = reg.Admit(ctx, p.ID, p.Name)
	}
	if errors.Is(err, tenancy.ErrNoProject) { // it is being deleted, or a damaged replica has led for a moment
		return fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
	}
	return err
}
