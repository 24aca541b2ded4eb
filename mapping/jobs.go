package mapping

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// jobs tracks a project's running jobs on all nodes. It takes over another node's job when its record stops changing.
type jobs struct {
	s        *session
	starting jsclient.Turn // serializes checking the job limits and adding a job

	mu       sync.Mutex
	mine     map[domain.JobID]bool
	others   map[domain.JobID]seenRevision
	watching bool
}

// seenRevision records when this node first saw a revision of a job's record, by the local clock.
type seenRevision struct {
	revision uint64
	at       time.Time
}

const (
	// A job is taken over once its record is unchanged for jobTakeoverAfter. Its node updates the record at least every jobStep.
	jobTakeoverAfter = 15 * time.Second
	jobStep          = 8 * time.Second
	jobCheckInterval = 2 * time.Second
)

func newJobs(s *session) *jobs {
	return &jobs{s: s, mine: make(map[domain.JobID]bool), others: make(map[domain.JobID]seenRevision)}
}

// busy reports whether this node runs or monitors any redrive job, in which case the project's session must stay open.
func (js *jobs) busy() bool {
	js.mu.Lock()
	defer js.mu.Unlock()
	return len(js.mine)+len(js.others) > 0
}

// resume starts monitoring the project's unfinished jobs. It runs when the node opens the project.
func (js *jobs) resume(ctx context.Context) error {
	ids, err := js.s.jobIDs(ctx)
	for _, id := range ids {
		js.changed(id)
	}
	return err
}

// changed handles a change of a job's record. If another node runs the job, this node starts monitoring it.
func (js *jobs) changed(id domain.JobID) {
	js.mu.Lock()
	defer js.mu.Unlock()
	if _, known := js.others[id]; known || js.mine[id] {
		return
	}
	js.others[id] = seenRevision{}
	if !js.watching {
		js.watching = true
		js.s.store.Spawn(panics.Retrying(js.s.store.Base, js.s.store.Log, "job scan", js.watch))
	}
}

// watch periodically takes over the stalled jobs of other nodes. It returns when those run no job.
func (js *jobs) watch() {
	tick := time.NewTicker(jobCheckInterval)
	defer tick.Stop()
	for {
		js.mu.Lock()
		ids := slices.Collect(maps.Keys(js.others))
		js.watching = len(ids) > 0
		js.mu.Unlock()
		if len(ids) == 0 {
			return
		}
		for _, id := range ids {
			if err := js.takeOverIfStalled(js.s.store.Base, id); err != nil && js.s.store.Base.Err() == nil {
				js.s.store.Log.LogAttrs(js.s.store.Base, slog.LevelWarn, "failed to read a redrive job", slog.String("job", string(id)), slog.Any("err", err))
			}
		}
		select {
		case <-tick.C:
		case <-js.s.store.Base.Done():
			return
		}
	}
}

// takeOverIfStalled takes over a job if its record has not changed for jobTakeoverAfter.
func (js *jobs) takeOverIfStalled(ctx context.Context, id domain.JobID) error {
	j, revision, err := js.s.readJob(ctx, id)
	if err != nil && !store.Unreadable(err) { // an unreadable job is ignored until its next change notification
		return err
	}
	js.mu.Lock()
	seen := js.others[id]
	switch {
	case revision == 0 || j.Ended():
		delete(js.others, id)
		js.mu.Unlock()
		return nil
	case revision != seen.revision:
		js.others[id] = seenRevision{revision, time.Now()}
		js.mu.Unlock()
		return nil
	}
	js.mu.Unlock()
	if frozen, _ := js.s.b.Host.Projects.Suspended(js.s.store.ID); frozen || time.Since(seen.at) < jobTakeoverAfter {
		return nil
	}
	j.Owner = js.s.b.Node.Name()
	revision, err = js.s.writeJob(ctx, id, &j, revision)
	if errors.Is(err, store.ErrConflict) {
		return nil // the job's node is alive, or another node took over first
	}
	if err != nil {
		return err
	}
	js.s.store.Log.LogAttrs(ctx, slog.LevelInfo, "resuming a redrive job on this node", slog.String("job", string(id)))
	js.start(id, j, revision)
	return nil
}

// start runs one of this node's jobs in the background.
func (js *jobs) start(id domain.JobID, j schema.Job, revision uint64) {
	js.mu.Lock()
	delete(js.others, id)
	js.mine[id] = true
	js.mu.Unlock()
	js.s.store.Spawn(func() {
		r := &redrive{s: js.s, id: id, Job: j, revision: revision}
		// After a panic the job continues from its record, as after a node failure.
		err := js.s.failed.Do(js.s.store.Log, "job", string(id), func() error { return r.run(js.s.store.Base) }, "job", string(id))
		js.mu.Lock()
		delete(js.mine, id)
		js.mu.Unlock()
		if err != nil && js.s.store.Base.Err() == nil {
			js.s.store.Log.LogAttrs(js.s.store.Base, slog.LevelWarn, "redrive job interrupted", slog.String("job", string(id)), slog.Any("err", err))
			js.changed(id) // monitor the job, so that this node or another takes it over
		}
	})
}

// jobRetention is how long the record of a finished redrive job is retained.
const jobRetention = 7 * 24 * time.Hour

func (s *session) jobOf(id domain.JobID, j schema.Job) domain.Job {
	return domain.Job{
		ID: id, State: j.State, Request: j.Requested(),
		Group: domain.GroupRef{QueueRef: domain.QueueRef{Project: s.store.ID, Queue: j.Queue}, Group: j.SourceGroup()},
		Total: j.Total, Moved: j.Moved, Skipped: j.Skipped, Failed: j.Failed, Problem: j.Problem, FilterErrors: j.FilterErrors,
		Created: time.UnixMilli(j.Created), Updated: time.UnixMilli(j.Updated),
	}
}

func jobKey(id domain.JobID) string { return "job." + strings.ReplaceAll(string(id), "-", "") }

func (s *session) readJob(ctx context.Context, id domain.JobID) (j schema.Job, revision uint64, err error) {
	value, revision, err := s.store.Records.Get(ctx, jobKey(id))
	if err != nil || revision == 0 {
		return schema.Job{}, revision, err
	}
	if err := s.store.Read("job "+string(id), value, &j); err != nil {
		return schema.Job{}, 0, err
	}
	return j, revision, nil
}

func (s *session) writeJob(ctx context.Context, id domain.JobID, j *schema.Job, revision uint64) (uint64, error) {
	j.Updated = time.Now().UnixMilli()
	ttl := time.Duration(0)
	if j.Ended() {
		ttl = jobRetention
	}
	return s.store.Records.Put(ctx, jobKey(id), jsclient.JSON(j), revision, ttl)
}

// jobIDs returns the IDs of all recorded jobs, in no particular order.
func (s *session) jobIDs(ctx context.Context) ([]domain.JobID, error) {
	info, err := s.store.Account.Info(ctx, schema.CtlStream, jsclient.JSON(map[string]string{"subjects_filter": schema.CtlPrefix + "job.*"}))
	if jsclient.NoStream(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var ids []domain.JobID
	for subject := range info.State.Subjects {
		key := strings.TrimPrefix(subject, schema.CtlPrefix+"job.")
		if len(key) != 32 {
			continue
		}
		if id, err := domain.ParseJobID(schema.Hyphenate(key)); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// readJobs returns the recorded jobs, except those that are unreadable or true in skip.
func (s *session) readJobs(ctx context.Context, skip map[domain.JobID]bool) (map[domain.JobID]schema.Job, error) {
	ids, err := s.jobIDs(ctx)
	if err != nil {
		return nil, err
	}
	jobs := make(map[domain.JobID]schema.Job)
	for _, id := range ids {
		if skip[id] {
			continue
		}
		j, revision, err := s.readJob(ctx, id)
		if err != nil && !store.Unreadable(err) {
			return nil, err
		}
		if revision > 0 {
			jobs[id] = j
		}
	}
	return jobs, nil
}

// Jobs returns the jobs of the project, or of the queue in ref, that run or have ended within a week, newest first.
func (b *Broker) Jobs(ctx context.Context, ref domain.QueueRef) ([]domain.Job, error) {
	return inSession(ctx, b.session, ref.Project, func(s *session) ([]domain.Job, error) {
		jobs, err := s.readJobs(ctx, nil)
		if err != nil {
			return nil, store.ToError(err)
		}
		var all []domain.Job
		for id, j := range jobs {
			if ref.Queue == "" || ref.Queue == j.Queue {
				all = append(all, s.jobOf(id, j))
			}
		}
		slices.SortFunc(all, func(a, b domain.Job) int {
			return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID))
		})
		return all, nil
	})
}

var errNoJob = errcode.Errorf(errcode.JobNotFound, "the project has no job with this ID")

// Job returns the redrive job or SQS move task with the given ID. Only the project in ref is used.
func (b *Broker) Job(ctx context.Context, ref domain.QueueRef, id domain.JobID) (domain.Job, error) {
	return inSession(ctx, b.session, ref.Project, func(s *session) (domain.Job, error) {
		j, revision, err := s.readJob(ctx, id)
		if err != nil || revision == 0 {
			return domain.Job{}, cmp.Or[error](store.ToError(err), errNoJob)
		}
		return s.jobOf(id, j), nil
	})
}

// CancelJob stops a job or move task, unless it has ended. Moved messages are not moved back.
func (b *Broker) CancelJob(ctx context.Context, ref domain.QueueRef, id domain.JobID) (domain.Job, error) {
	return inSession(ctx, b.session, ref.Project, func(s *session) (domain.Job, error) {
		for {
			j, revision, err := s.readJob(ctx, id)
			if err != nil || revision == 0 {
				return domain.Job{}, cmp.Or[error](store.ToError(err), errNoJob)
			}
			if j.Ended() {
				return s.jobOf(id, j), nil
			}
			j.State = domain.JobCancelled
			_, err = s.writeJob(ctx, id, &j, revision)
			if errors.Is(err, store.ErrConflict) && ctx.Err() == nil {
				continue
			}
			return s.jobOf(id, j), store.ToError(err)
		}
	})
}
