package backupservice

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"dms/monitor/cluster"
	"dms/tenancy"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

const (
	// agesKey is the control record with the time of each project's last backup.
	agesKey = "backups"
	// agesWithin limits a read for a report, which must also work while the cluster is down.
	agesWithin = 500 * time.Millisecond
)

// backupTimes are Unix milliseconds.
type backupTimes map[tenancy.ProjectID]int64

type Ages struct {
	control  *kv.Bucket
	projects *registry.Registry
	cached   atomic.Pointer[backupTimes]
}

func NewAges(store *kv.Bucket, projects *registry.Registry) *Ages {
	return &Ages{control: store, projects: projects}
}

func (a *Ages) read(ctx context.Context) (times backupTimes, revision uint64, err error) {
	r, err := a.control.Get(ctx, agesKey)
	if err != nil {
		return nil, 0, err
	}
	if json.Unmarshal(r.Value, &times) != nil { // the next backup replaces an absent or unreadable record
		times = nil
	}
	a.cached.Store(&times)
	return times, r.Revision, nil
}

// RecordBackups records backups, and removes deleted projects.
func (a *Ages) RecordBackups(ctx context.Context, asOf map[tenancy.ProjectID]time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	for {
		old, revision, err := a.read(ctx)
		if err != nil {
			return err
		}
		times := make(backupTimes)
		for _, p := range a.projects.Known() {
			if at := min(max(old[p.ID], asOf[p.ID].UnixMilli()), time.Now().UnixMilli()); at > 0 {
				times[p.ID] = at
			}
		}
		if _, err = a.control.Put(ctx, agesKey, jsclient.JSON(times), revision); !errors.Is(err, kv.ErrConflict) {
			return err
		}
	}
}

// ByProject returns the age of each project's last backup, and how many projects have none. If the cluster does not respond, it
// uses the times that this node read last, or returns nil.
func (a *Ages) ByProject(ctx context.Context) (ages map[tenancy.ProjectID]time.Duration, without int) {
	ctx, cancel := context.WithTimeout(ctx, agesWithin)
	defer cancel()
	_, _, _ = a.read(ctx) // updates the cache
	times := a.cached.Load()
	if times == nil {
		return nil, 0
	}
	ages = make(map[tenancy.ProjectID]time.Duration)
	for _, p := range a.projects.Known() {
		created, err := a.projects.Created(p.ID)
		switch at, has := (*times)[p.ID]; {
		case err != nil:
		case has && at >= created.UnixMilli(): // an earlier backup is of a deleted project with the same ID
			ages[p.ID] = max(time.Since(time.UnixMilli(at)), 0)
		default:
			without++
		}
	}
	return ages, without
}

// Summary returns the state of backups for the cluster's report.
func (a *Ages) Summary(ctx context.Context) *cluster.Backups {
	ages, without := a.ByProject(ctx)
	if ages == nil {
		return nil
	}
	s := &cluster.Backups{Projects: len(ages), Without: without}
	oldest := time.Duration(-1)
	for id, age := range ages {
		if age > oldest {
			oldest, s.OldestProject, s.OldestAge = age, string(id), int64(age.Seconds())
		}
	}
	return s
}
