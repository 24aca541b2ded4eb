package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/kv"
)

// bucket has one record for each project, by its id.
func bucket() kv.Config {
	return kv.Config{Name: "projects", Description: "projects of the service"}
}

func entryOf(i kv.Record) entry {
	e := entry{revision: i.Revision}
	if i.Value != nil {
		e.rec, e.unreadable = decode(i.Value)
	}
	return e
}

// read loads a record into the mirror. For an unreadable one it returns the entry and an error, so that it is not overwritten.
func (r *Registry) read(ctx context.Context, id tenancy.ProjectID) (entry, error) {
	i, err := r.bucket.Get(ctx, string(id))
	if err != nil {
		return entry{}, err
	}
	e := entryOf(i)
	if e.revision > 0 {
		r.note(id, e)
	}
	return e, e.unreadable
}

// write replaces the record if it is still at the revision; 0 means that there never was one.
func (r *Registry) write(ctx context.Context, id tenancy.ProjectID, at uint64, rec record) (entry, error) {
	rec.Delivery = true
	data, err := json.Marshal(rec)
	if err != nil {
		return entry{}, fmt.Errorf("write record: %w", err)
	}
	i, err := r.bucket.Write(ctx, string(id), data, at, 0)
	if err != nil {
		return entry{}, err
	}
	e := entry{rec: &rec, revision: i.Revision}
	r.note(id, e)
	return e, nil
}

// forget removes the record if it is still at the revision.
func (r *Registry) forget(ctx context.Context, id tenancy.ProjectID, at uint64) error {
	i, err := r.bucket.Write(ctx, string(id), nil, at, 0)
	if err == nil {
		r.note(id, entry{revision: i.Revision})
	}
	return err
}

func (r *Registry) get(id tenancy.ProjectID) entry {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.mirror[id]
}

// note puts a record into the mirror, unless the mirror has a newer one.
func (r *Registry) note(id tenancy.ProjectID, e entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.mirror[id]; !known && r.opts.AccountOf != nil {
		account := r.opts.AccountOf(id)
		r.accounts[account] = append(r.accounts[account], id)
	}
	if old := r.mirror[id]; e.revision >= old.revision {
		if e.since = old.since; e.revision > old.revision {
			e.since = time.Now()
		}
		if r.opts.Invalidate != nil && e.restoredSince(old) {
			r.opts.Invalidate(id)
		}
		r.mirror[id] = e
		_ = r.opts.Unreadable.Note("project "+string(id), e.unreadable) // which the entry has
	}
}

// reread waits for a revision other than old after a write conflict. The leader may still return old while the other write is committed but
// not applied, and a retry would fail again.
func (r *Registry) reread(ctx context.Context, id tenancy.ProjectID, old uint64) (entry, error) {
	end := time.Now().Add(rereadWithin)
	for {
		e, err := r.read(ctx, id)
		// At the end it is clear that the other write was lost with its leader.
		if err != nil || e.revision != old || time.Now().After(end) {
			return e, err
		}
		if !tick.Sleep(ctx, rereadEvery) {
			return entry{}, context.Cause(ctx)
		}
	}
}

// scan brings the mirror up to date as of the call. Concurrent callers share one scan.
func (r *Registry) scan(ctx context.Context) (err error) {
	called := time.Now()
	if err := r.scanning.Take(ctx); err != nil {
		return err
	}
	defer r.scanning.End()
	if r.scanned.After(called) {
		return nil
	}
	began := time.Now()
	if r.next, err = r.bucket.Scan(ctx, r.next, func(i kv.Record) { r.note(tenancy.ProjectID(i.Key), entryOf(i)) }); err == nil {
		r.scanned = began
	}
	return err
}

func (r *Registry) refresh(ctx context.Context) {
	defer close(r.done)
	failing := false
	for range tick.Every(ctx, refreshEvery) {
		err := r.scan(ctx)
		if err != nil && ctx.Err() == nil && !failing { // logged once for each outage
			r.log.LogAttrs(ctx, slog.LevelWarn, "failed to refresh the project list", slog.Any("error", err))
		}
		failing = err != nil
	}
}

// Committed returns the sum of the footprints of all projects.
func (r *Registry) Committed() int64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var sum int64
	for _, e := range r.mirror {
		if e.unreadable != nil {
			sum += r.opts.Defaults.Footprint() // a guess
		}
		sum += e.footprint()
	}
	return sum
}
