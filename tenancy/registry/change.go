package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/kv"
)

// Put creates a project or changes its name and limits, but not BoundOnly, and waits until the storage has the limits. After a partial
// failure the old limits stay in use, and the next Put or Resume continues. If the error wraps ErrFull, nothing has changed.
func (r *Registry) Put(ctx context.Context, p tenancy.Project) error {
	if _, err := tenancy.ParseProjectID(string(p.ID)); err != nil {
		return fmt.Errorf("put project: %w", err)
	}
	if err := p.Limits.Validate(); err != nil {
		return fmt.Errorf("put project %s: %w", p.ID, err)
	}
	_, err := r.change(ctx, p.ID, func(entry) (tenancy.Project, error) { return p, nil })
	if err != nil {
		return fmt.Errorf("put project %s: %w", p.ID, explain(err))
	}
	return nil
}

// Create creates a project. If it exists, also if it is only half created, the error wraps tenancy.ErrExists.
func (r *Registry) Create(ctx context.Context, p tenancy.Project) error {
	return r.CreateOnce(ctx, p, "")
}

// CreateOnce is Create for a request that may be retried. If the same request has just created the project, it completes the
// creation and succeeds. An empty request equals no other.
func (r *Registry) CreateOnce(ctx context.Context, p tenancy.Project, request string) error {
	if _, err := tenancy.ParseProjectID(string(p.ID)); err != nil {
		return fmt.Errorf("create project: %w", err)
	}
	err := r.edit(ctx, p.ID, func(ctx context.Context, e entry) error {
		switch {
		case e.rec == nil:
			if err := p.Limits.Validate(); err != nil {
				return err
			}
			return r.put(ctx, p, e, request)
		case !e.rec.justCreatedBy(request):
			return tenancy.ErrExists
		case e.settled():
			return nil
		}
		_, err := r.settle(ctx, p.ID, e)
		return err
	})
	if err != nil {
		return fmt.Errorf("create project %s: %w", p.ID, explain(err))
	}
	return nil
}

// Change changes a project, or returns tenancy.ErrNoProject. f gets the project with its current or pending limits, and is called again
// after a conflict with another node. Its error is returned unchanged.
func (r *Registry) Change(ctx context.Context, id tenancy.ProjectID, f func(tenancy.Project) (tenancy.Project, error)) (tenancy.Project, error) {
	var rejected error
	p, err := r.change(ctx, id, func(e entry) (tenancy.Project, error) {
		if e.rec == nil || e.rec.Deleting {
			return tenancy.Project{}, tenancy.ErrNoProject
		}
		p, err := f(e.wanted(id))
		if err == nil {
			err = p.Limits.Validate()
		}
		p.ID, rejected = id, err
		return p, err
	})
	switch {
	case rejected != nil:
		return tenancy.Project{}, rejected
	case err != nil:
		return tenancy.Project{}, fmt.Errorf("change project %s: %w", id, explain(err))
	}
	return p, nil
}

// change stores the project that f returns, and brings its storage to the new limits.
func (r *Registry) change(ctx context.Context, id tenancy.ProjectID, f func(entry) (tenancy.Project, error)) (p tenancy.Project, err error) {
	err = r.edit(ctx, id, func(ctx context.Context, e entry) (err error) {
		if p, err = f(e); err != nil {
			return err
		}
		return r.put(ctx, p, e, "")
	})
	return p, err
}

// editAny calls f with a project's record, one f at a time per project on this node, and again if f returns kv.ErrConflict.
func (r *Registry) editAny(ctx context.Context, id tenancy.ProjectID, f func(context.Context, entry) error) error {
	ctx, cancel := context.WithTimeout(ctx, changeWithin)
	defer cancel()
	unlock, err := r.locks.Take(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	e, err := r.read(ctx, id)
	for err == nil || e.unreadable != nil {
		if err = f(ctx, e); !errors.Is(err, kv.ErrConflict) {
			return err
		}
		e, err = r.reread(ctx, id, e.revision)
	}
	return err
}

// edit is editAny, but fails if the stored record cannot be read.
func (r *Registry) edit(ctx context.Context, id tenancy.ProjectID, f func(context.Context, entry) error) error {
	return r.editAny(ctx, id, func(ctx context.Context, e entry) error {
		if e.unreadable != nil {
			return e.unreadable
		}
		if e.rec != nil && e.rec.Restoring && !e.rec.Deleting {
			return ErrRestoring
		}
		return f(ctx, e)
	})
}

// put writes the project over the record of the entry, and settles it. request is stored with a new project.
func (r *Registry) put(ctx context.Context, p tenancy.Project, e entry, request string) error {
	rec := record{Created: time.Now().UTC(), Request: request, BoundOnly: r.opts.BoundOnly[p.ID]}
	if e.rec != nil {
		if e.rec.Deleting {
			return fmt.Errorf("%w: it is being deleted", tenancy.ErrNoProject)
		}
		rec = *e.rec
	}
	rec.Name, rec.Limits = p.Name, rec.Limits.as(p.Limits)
	rec.Limits.PubSub = rec.Limits.PubSub || p.PubSub
	written, err := r.write(ctx, p.ID, e.revision, rec)
	if err != nil {
		return err
	}
	_, err = r.settle(ctx, p.ID, written)
	if errors.Is(err, ErrFull) && e.rec != nil {
		// The old record is restored, unless another node has changed the record since.
		if _, undo := r.write(ctx, p.ID, written.revision, *e.rec); undo != nil && !errors.Is(undo, kv.ErrConflict) {
			return fmt.Errorf("%w; and the record could not be restored: %w", err, undo)
		}
	}
	return err
}

// settle applies the record's wanted limits to the storage, follows concurrent changes, and records the result. It removes the record of a
// new project that does not fit.
func (r *Registry) settle(ctx context.Context, id tenancy.ProjectID, e entry) (entry, error) {
	for {
		if e.rec == nil || e.rec.Deleting {
			return entry{}, tenancy.ErrNoProject
		}
		// Two nodes may create projects concurrently with room for only one. The last writer sees both records here.
		if err := r.scan(ctx); err != nil {
			return entry{}, err
		}
		if full := r.checkRoom(e); full != nil {
			if e.rec.Applied == nil {
				if err := r.forget(ctx, id, e.revision); err != nil && !errors.Is(err, kv.ErrConflict) {
					return entry{}, fmt.Errorf("%w; and the record could not be removed: %w", ErrFull, err)
				}
			}
			return entry{}, full
		}
		if err := r.opts.Provision(ctx, e.wanted(id)); err != nil {
			return entry{}, err
		}
		rec := *e.rec
		var applied limits
		if rec.Applied != nil {
			applied = *rec.Applied // with the fields that a newer version has applied
		}
		applied = applied.as(rec.Limits.known())
		applied.PubSub = rec.Limits.PubSub
		rec.Applied, rec.Layout = &applied, tenancy.Layout
		done, err := r.write(ctx, id, e.revision, rec)
		if err == nil {
			return done, nil
		}
		if !errors.Is(err, kv.ErrConflict) {
			return entry{}, err
		}
		was := e.rec.Limits
		if e, err = r.reread(ctx, id, e.revision); err != nil {
			return entry{}, err
		}
		if e.usable() && e.settled() && reflect.DeepEqual(e.rec.Limits, was) {
			return e, nil // another node did the same
		}
	}
}

// SetBoundOnly sets a project's BoundOnly, effective on this node at once and on the others two seconds later. The error wraps
// tenancy.ErrNoProject, or tenancy.ErrUnavailable if a retry may succeed.
func (r *Registry) SetBoundOnly(ctx context.Context, id tenancy.ProjectID, only bool) error {
	_, err := tenancy.ParseProjectID(string(id))
	if err != nil {
		err = tenancy.ErrNoProject
	} else {
		err = r.edit(ctx, id, func(ctx context.Context, e entry) error {
			if e.rec == nil || e.rec.Deleting {
				return tenancy.ErrNoProject
			}
			if e.rec.BoundOnly == only {
				return nil
			}
			rec := *e.rec
			rec.BoundOnly = only
			_, err := r.write(ctx, id, e.revision, rec)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("set bound_only of project %s: %w", id, explain(err))
	}
	return nil
}

// Delete removes a project, if it exists, and all its data. From its start, no request is admitted. After a partial failure, the next
// Delete or Resume continues.
func (r *Registry) Delete(ctx context.Context, id tenancy.ProjectID) error {
	if err := r.delete(ctx, id, false); err != nil {
		return fmt.Errorf("delete project %s: %w", id, explain(err))
	}
	return nil
}

// delete deletes a project. If begun is true, it only continues a deletion that has begun.
func (r *Registry) delete(ctx context.Context, id tenancy.ProjectID, started bool) error {
	return r.editAny(ctx, id, func(ctx context.Context, e entry) error {
		if e.unreadable != nil { // it can still be deleted
			e.rec = &record{}
		}
		if e.rec == nil || started && !e.rec.Deleting {
			return nil // another node has finished the deletion, and perhaps the project was created again
		}
		started = e.rec.Deleting
		rec := *e.rec
		rec.Deleting = true
		// Always write the record, so that a late node gets a conflict instead of removing the storage of a recreated project.
		e, err := r.write(ctx, id, e.revision, rec)
		if err != nil {
			return err
		}
		if err := r.opts.Remove(ctx, id); err != nil {
			return err
		}
		// After a conflict, another node has finished the same deletion or is working on it.
		if err := r.forget(ctx, id, e.revision); !errors.Is(err, kv.ErrConflict) {
			return err
		}
		return nil
	})
}

// Finish calls Resume periodically until ctx ends, because a project cannot be deleted while a node is down. After the first pass it skips
// records changed in the last minute, on which another node may be working.
func (r *Registry) Finish(ctx context.Context) { r.finish(ctx, finishEvery, changeWithin) }

func (r *Registry) finish(ctx context.Context, every, started time.Duration) {
	last := ""
	for stood := time.Duration(0); ; stood = started {
		err := r.resumeAll(ctx, stood)
		if err == nil {
			last = ""
		} else if ctx.Err() == nil && err.Error() != last {
			last = err.Error()
			r.log.LogAttrs(ctx, slog.LevelWarn, "failed to complete pending project changes; retrying", slog.Any("err", err))
		}
		if !tick.Sleep(ctx, every) {
			return
		}
	}
}

// Resume finishes any node's incomplete creations, changes and deletions of projects. It continues after errors, and joins them.
func (r *Registry) Resume(ctx context.Context) error { return r.resumeAll(ctx, 0) }

// resumeAll resumes the projects whose records have not changed for the time.
func (r *Registry) resumeAll(ctx context.Context, stood time.Duration) error {
	if err := r.scan(ctx); err != nil {
		return fmt.Errorf("resume: %w", explain(err))
	}
	r.mu.RLock()
	var due []tenancy.ProjectID
	for id, e := range r.mirror {
		if !e.settled() && time.Since(e.since) >= stood {
			due = append(due, id)
		}
	}
	r.mu.RUnlock()
	var errs []error
	for _, id := range due {
		if err := r.resume(ctx, id); err != nil {
			errs = append(errs, fmt.Errorf("resume project %s: %w", id, explain(err)))
		}
	}
	return errors.Join(errs...)
}

func (r *Registry) resume(ctx context.Context, id tenancy.ProjectID) error {
	if e := r.get(id); e.rec != nil && e.rec.Deleting {
		return r.delete(ctx, id, true)
	}
	return r.edit(ctx, id, func(ctx context.Context, e entry) error {
		if e.settled() || e.rec.Deleting {
			return nil
		}
		_, err := r.settle(ctx, id, e)
		return err
	})
}

// maxCommitted limits that sum.
func (r *Registry) maxCommitted() int64 {
	factor := int64(max(r.opts.Overcommit, 1))
	return min(r.opts.TotalBytes, math.MaxInt64/factor) * factor
}

// checkRoom rejects only a new or raised storage quota that does not fit, so operators can lower quotas after the limits have shrunk.
func (r *Registry) checkRoom(e entry) error {
	wanted := e.rec.Limits.known()
	switch {
	case e.rec.Applied != nil && wanted.StoredBytes <= e.rec.Applied.StoredBytes:
		return nil
	case wanted.StoredBytes > r.opts.TotalBytes || wanted.Footprint() > r.opts.TotalBytes: // the first guards against overflow
		return &tenancy.NoRoomError{Detail: fmt.Sprintf(
			"a quota of %d MiB and its reserves exceed the %d MiB available to projects; lower it (--stored, tenants.limits.stored) or raise disk.limit",
			wanted.StoredBytes>>20, r.opts.TotalBytes>>20)}
	case r.Committed() > r.maxCommitted():
		return &tenancy.NoRoomError{Detail: fmt.Sprintf(
			"all quotas and their reserves would total %d MiB and the maximum is %d MiB; lower quotas (--stored, tenants.limits.stored), or raise tenants.overcommit or disk.limit",
			r.Committed()>>20, r.maxCommitted()>>20)}
	}
	return nil
}
