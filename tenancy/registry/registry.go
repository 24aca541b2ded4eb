package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"

	"github.com/nats-io/nats.go"
)

const (
	// refreshEvery bounds how stale a node's view of a project can be. Each refresh costs one small request to the leader.
	refreshEvery = 2 * time.Second
	rereadEvery  = 5 * time.Millisecond
	rereadWithin = time.Second
	openWithin   = time.Minute
	admitWithin  = 15 * time.Second
	changeWithin = time.Minute
	// finishEvery is the pause between attempts to finish interrupted changes.
	finishEvery = 20 * time.Second
)

// ErrFull means that the disks have no room for the project's quota.
var ErrFull = tenancy.ErrNoRoom

type Options struct {
	// Conn is a connection to the service's own account. The registry does not close it.
	Conn *nats.Conn
	// Provision creates the project's storage or updates its limits. It may be repeated, also by several nodes at once.
	Provision func(context.Context, tenancy.Project) error
	// Remove removes the project's storage with all data. It may be called again.
	Remove func(context.Context, tenancy.ProjectID) error
	// Invalidate, if set, discards this node's cache of a project's storage. It is called when a restore has started or
	// finished, before any caller is admitted. It must not call the registry.
	Invalidate func(tenancy.ProjectID)
	// Defaults are the limits of the projects that Admit creates.
	Defaults tenancy.Limits
	// AutoProvision lets Admit create a project when it is used for the first time.
	AutoProvision bool
	// AccountOf, if set, returns the AWS account number of a project.
	AccountOf func(tenancy.ProjectID) string
	// BoundOnly lists projects that have BoundOnly from the moment they are created.
	BoundOnly map[tenancy.ProjectID]bool
	// TotalBytes limits the footprint of one project. Multiplied by Overcommit, it limits the sum of all footprints.
	TotalBytes int64
	Overcommit int                // 0 means 1
	Unreadable *stored.Unreadable // learns of projects whose record cannot be read; may be nil
	Log        *slog.Logger       // nil discards
}

// Registry is the list of projects. It is safe for concurrent use. The caller must close it.
type Registry struct {
	opts   Options
	log    *slog.Logger
	bucket *kv.Bucket
	stop   context.CancelFunc
	done   chan struct{}                     // closed when the refreshing goroutine has exited
	locks  jsclient.Turns[tenancy.ProjectID] // lets one goroutine of this node at a time change a project

	// scanning lets only one scan run at a time. It is taken before mu.
	scanning jsclient.Turn
	scanned  time.Time // when the last successful scan began; guarded by scanning
	next     uint64    // first revision that was not scanned yet; guarded by scanning

	mu     sync.RWMutex
	mirror map[tenancy.ProjectID]entry
	// accounts has the IDs in mirror by their account number, including those of deleted projects.
	accounts map[string][]tenancy.ProjectID
}

// Open reads the list of projects, and creates it if there is none. It tries until ctx ends, for a minute at most.
func Open(ctx context.Context, o Options) (*Registry, error) {
	switch {
	case o.Conn == nil || o.Provision == nil || o.Remove == nil:
		return nil, errors.New("registry needs a connection and functions to provision and remove")
	case o.TotalBytes <= 0:
		return nil, fmt.Errorf("registry: total of bytes is %d, want more than 0", o.TotalBytes)
	}
	if err := o.Defaults.Validate(); err != nil {
		return nil, fmt.Errorf("registry: defaults: %w", err)
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	b, err := kv.Open(ctx, o.Conn, bucket())
	if err != nil {
		return nil, fmt.Errorf("open registry: %w", err)
	}
	ttl, stop := context.WithCancel(context.Background())
	r := &Registry{
		opts: o, log: o.Log.With("component", "registry"), bucket: b, stop: stop,
		done: make(chan struct{}), next: 1, mirror: make(map[tenancy.ProjectID]entry), accounts: make(map[string][]tenancy.ProjectID),
	}
	if err := r.scan(ctx); err != nil {
		stop()
		return nil, fmt.Errorf("open registry: %w", err)
	}
	go r.refresh(ttl) // until Close
	return r, nil
}

// Exists reports whether the service has a list of projects. It has one from its first start on.
func Exists(ctx context.Context, conn *nats.Conn) (bool, error) {
	created, err := kv.Exists(ctx, conn, bucket().Name)
	if err != nil {
		return false, fmt.Errorf("look for the list of projects: %w", err)
	}
	return created, nil
}

// Close stops the refreshing and waits for its end.
func (r *Registry) Close() {
	r.stop()
	<-r.done
}

// FenceOldNodes keeps nodes from starting that can only read data of format 1.
func (r *Registry) FenceOldNodes(ctx context.Context) error {
	if err := r.bucket.FenceOldNodes(ctx); err != nil {
		return fmt.Errorf("keep older versions out: %w", err)
	}
	return nil
}

// Admit returns the project that a credential names, without I/O if it is known and in use. Otherwise it reads the record, and with
// AutoProvision creates the project. The error wraps tenancy.ErrNoProject, or tenancy.ErrUnavailable if a retry may succeed.
func (r *Registry) Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	return r.admit(ctx, id, name, r.opts.AutoProvision)
}

// AdmitExisting is Admit, but never creates the project.
func (r *Registry) AdmitExisting(ctx context.Context, id tenancy.ProjectID) (tenancy.Project, error) {
	return r.admit(ctx, id, "", false)
}

func (r *Registry) admit(ctx context.Context, id tenancy.ProjectID, name string, provision bool) (tenancy.Project, error) {
	e := r.get(id)
	if e.usable() {
		return e.project(id), nil
	}
	if _, err := tenancy.ParseProjectID(string(id)); err != nil {
		return tenancy.Project{}, fmt.Errorf("admit project: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, admitWithin)
	defer cancel()
	err := r.edit(ctx, id, func(ctx context.Context, now entry) (err error) {
		if e = now; e.rec == nil && provision {
			if err := r.checkAccountFree(ctx, id); err != nil {
				return err
			}
			e, err = r.write(ctx, id, e.revision, record{
				Name: name, Limits: limits{}.as(r.opts.Defaults), Created: time.Now().UTC(),
				BoundOnly: r.opts.BoundOnly[id],
			})
			if err != nil {
				return err
			}
		}
		if e.rec == nil || e.rec.Deleting {
			return tenancy.ErrNoProject
		}
		if !e.usable() {
			e, err = r.settle(ctx, id, e)
		}
		return err
	})
	if err != nil {
		return tenancy.Project{}, fmt.Errorf("admit project %s: %w", id, explain(err))
	}
	return e.project(id), nil
}

// Refresh updates this node's mirror with all changes that any node has completed.
func (r *Registry) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, admitWithin)
	defer cancel()
	if err := r.scan(ctx); err != nil {
		return fmt.Errorf("refresh the project list: %w", explain(err))
	}
	return nil
}

// Project returns a project in use from the local mirror. The error wraps tenancy.ErrNoProject, or ErrUnavailable if it is unreadable.
func (r *Registry) Project(id tenancy.ProjectID) (tenancy.Project, error) {
	e := r.get(id)
	if e.unreadable != nil {
		return tenancy.Project{}, fmt.Errorf("project %s: %w", id, explain(e.unreadable))
	}
	if !e.usable() {
		return tenancy.Project{}, fmt.Errorf("project %s: %w", id, tenancy.ErrNoProject)
	}
	return e.project(id), nil
}

// All returns the projects that are in use, sorted by id, from the mirror of this node.
func (r *Registry) All() []tenancy.Project {
	r.mu.RLock()
	defer r.mu.RUnlock()
	all := make([]tenancy.Project, 0, len(r.mirror))
	for id, e := range r.mirror {
		if e.usable() {
			all = append(all, e.project(id))
		}
	}
	slices.SortFunc(all, func(a, b tenancy.Project) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Known returns all projects in the local mirror, including those being created or deleted, which may have storage.
func (r *Registry) Known() []tenancy.Project {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var all []tenancy.Project
	for id, e := range r.mirror {
		switch {
		case e.usable():
			all = append(all, e.project(id))
		case e.rec != nil:
			all = append(all, e.wanted(id))
		case e.unreadable != nil:
			all = append(all, tenancy.Project{ID: id, Limits: r.opts.Defaults})
		}
	}
	return all
}

// explain marks an error as tenancy.ErrUnavailable, unless it is one that a later attempt does not change.
func explain(err error) error {
	if errors.Is(err, tenancy.ErrNoProject) || errors.Is(err, ErrFull) || errors.Is(err, tenancy.ErrExists) || errors.Is(err, tenancy.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
}

// Created returns when a project was created, from the mirror of this node. That distinguishes it from other projects that had
// the same ID. For a deleted project the error wraps tenancy.ErrNoProject.
func (r *Registry) Created(id tenancy.ProjectID) (time.Time, error) {
	switch e := r.get(id); {
	case e.unreadable != nil:
		return time.Time{}, fmt.Errorf("project %s: %w", id, explain(e.unreadable))
	case e.rec == nil || e.rec.Deleting:
		return time.Time{}, fmt.Errorf("project %s: %w", id, tenancy.ErrNoProject)
	default:
		return e.rec.Created, nil
	}
}
