package registry

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/tick"
)

// ErrRestoring means that a project is being restored from a backup, and cannot be used yet.
var ErrRestoring = fmt.Errorf("%w: it is being restored from a backup", tenancy.ErrUnavailable)

// Kept lists what an existing project keeps during a restore. It is stored, so that a repeated restore decides the same way.
type Kept struct {
	Limits   bool `json:"limits,omitempty"`
	Settings bool `json:"settings,omitempty"` // access keys and alarms
	Trail    bool `json:"trail,omitempty"`

	stored.UnknownFields
}

// RestoreTarget is the state of a project before a restore.
type RestoreTarget struct {
	Current      *tenancy.Project // nil if the project has no storage
	Interrupted  *Kept            // set if an earlier restore or move has not finished
	Restored     bool             // the project has been the target of a restore
	Room         int64            // for the footprints of this project and of further ones
	MaxFootprint int64            // of a single project; 0 means no limit
	Status       Status
}

// Restore supplies the steps of StartRestore.
type Restore struct {
	// Plan decides on the project's name and limits. If it fails, nothing changes.
	Plan func(context.Context, RestoreTarget) (tenancy.Project, Kept, error)
	// Confirm, if set, runs for a project that was in use, once no node admits callers. If it fails, the project is reopened unchanged.
	Confirm func(context.Context) error
	// Incoming, if set, makes the project the frozen copy of a move, with this RestoreID and Created.
	Incoming *Status
}

// StartRestore closes a project to callers until EndRestore, and creates it if necessary. It deletes nothing. It may be called again.
func (r *Registry) StartRestore(ctx context.Context, id tenancy.ProjectID, steps Restore) error {
	if _, err := tenancy.ParseProjectID(string(id)); err != nil {
		return err
	}
	return r.editAny(ctx, id, func(ctx context.Context, e entry) error {
		if e.rec != nil && e.rec.Deleting {
			return fmt.Errorf("%w: it is being deleted", tenancy.ErrUnavailable)
		}
		if err := r.scan(ctx); err != nil {
			return err
		}
		target := e.restoreTarget(id, r.maxCommitted()-r.Committed())
		target.MaxFootprint = r.opts.TotalBytes
		p, kept, err := steps.Plan(ctx, target)
		if err != nil {
			return err
		}
		if err := p.Limits.Validate(); err != nil {
			return err
		}
		if p.Limits.Footprint() > target.Room {
			return fmt.Errorf("%w: the project needs %d bytes and %d are available", ErrFull, p.Limits.Footprint(), target.Room)
		}
		rec := record{Created: time.Now().UTC()}
		if e.rec != nil {
			rec = *e.rec
		}
		rec.Name, rec.Limits, rec.BoundOnly, rec.Applied = p.Name, rec.Limits.as(p.Limits), p.BoundOnly, nil
		p.PubSub = p.PubSub || rec.Limits.PubSub
		rec.Limits.PubSub = p.PubSub
		rec.Restoring, rec.RestoreID, rec.Kept = true, rand.Text(), kept
		rec.Freeze, rec.Held, rec.Move, rec.MovedTo = "", p.Held, "", ""
		if in := steps.Incoming; in != nil {
			rec.Freeze, rec.Move = in.RestoreID, tenancy.MoveIncoming
			rec.RestoreID, rec.Created = in.RestoreID, in.Created
		}
		closed, err := r.write(ctx, id, e.revision, rec)
		if err != nil {
			return err
		}
		if e.usable() && e.rec.Freeze == "" {
			if err := confirmClosed(ctx, steps); err != nil {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), admitWithin)
				defer cancel()
				_, failed := r.write(ctx, id, closed.revision, *e.rec)
				return errors.Join(err, failed)
			}
		}
		return r.opts.Provision(ctx, p)
	})
}

func (e entry) restoreTarget(id tenancy.ProjectID, unreserved int64) RestoreTarget {
	t := RestoreTarget{Room: max(unreserved, 0) + e.footprint(), Status: e.status()}
	if e.rec != nil && (e.usable() || e.rec.Restoring) {
		t.Current, t.Restored = new(e.wanted(id)), e.rec.RestoreID != ""
		if e.rec.Restoring || e.rec.Move == tenancy.MoveIncoming {
			t.Interrupted = new(e.rec.Kept)
		}
	}
	return t
}

func confirmClosed(ctx context.Context, steps Restore) error {
	if !tick.Sleep(ctx, 2*refreshEvery) { // other nodes admit callers until they have read the record
		return context.Cause(ctx)
	}
	if steps.Confirm == nil {
		return nil
	}
	return steps.Confirm(ctx)
}

// EndRestore lets callers use a project that was restored.
func (r *Registry) EndRestore(ctx context.Context, id tenancy.ProjectID) error {
	err := r.editAny(ctx, id, func(ctx context.Context, e entry) error {
		if e.rec == nil {
			return tenancy.ErrNoProject
		}
		if !e.rec.Restoring {
			return nil // an earlier call did it, and its response was lost
		}
		rec := *e.rec
		applied := rec.Limits
		rec.Restoring, rec.Applied, rec.Layout = false, &applied, tenancy.Layout
		if rec.Move != tenancy.MoveIncoming {
			rec.Kept = Kept{}
		}
		_, err := r.write(ctx, id, e.revision, rec)
		return err
	})
	if err != nil {
		return fmt.Errorf("finish the restore of project %s: %w", id, explain(err))
	}
	return nil
}

// RestoreState reads from the leader whether the project is being restored, and what it keeps.
func (r *Registry) RestoreState(ctx context.Context, id tenancy.ProjectID) (kept Kept, restoring bool, err error) {
	e, err := r.read(ctx, id)
	if err != nil || e.rec == nil {
		return Kept{}, false, err
	}
	return e.rec.Kept, e.rec.Restoring && !e.rec.Deleting, nil
}

// restoredSince reports whether a restore has started or finished since the old entry.
func (e entry) restoredSince(old entry) bool {
	return e.rec != nil && old.rec != nil && (e.rec.RestoreID != old.rec.RestoreID || e.rec.Restoring != old.rec.Restoring)
}
