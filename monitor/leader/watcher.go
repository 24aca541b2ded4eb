package leader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"dms/monitor/alarm"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/stored"
)

// watcher samples and evaluates alarms on the node with the lease. Only its one goroutine uses its fields.
type watcher struct {
	w            *Watch
	recorder     *history.Recorder
	meters       sample.Meters
	unsampled    sample.Unsampled
	trackers     map[tenancy.ProjectID]*sample.Tracker
	alarms       map[string]*watchedAlarm // by project and id
	nextRevision uint64                   // first revision of rules that was not read yet
	deleted      map[string]bool          // keys of the rules that await removal

	failed panics.Backoff // see confine

	results chan result
	sending map[string]tenancy.ProjectID // notifications that are being sent, by id and webhook
	// unrecorded are attempts that have finished but whose results could not be stored yet.
	unrecorded []result
	// recording ends some time after the watcher is stopped, so that attempts in progress can be stored.
	recording context.Context
}

type watchedAlarm struct {
	project  tenancy.ProjectID
	rule     alarm.Rule
	state    alarm.State
	revision uint64 // of the state's record

	unconfirmed []stateWrite   // writes of the state that failed, but may have been applied
	unwritten   []historyEntry // oldest first
}

const (
	maxSends     = 256         // notifications that are being sent at the same time
	projectSends = 16          // those of one project
	outboxEvery  = time.Second // between checks for notifications that are due
)

func newWatcher(w *Watch) *watcher {
	if w.o.Alertmanager != nil {
		w.o.Alertmanager.told = make(map[string]alert) // another node may have notified it since
	}
	return &watcher{
		w: w, recorder: w.o.History.Recorder(), unsampled: make(sample.Unsampled), deleted: make(map[string]bool),
		trackers: make(map[tenancy.ProjectID]*sample.Tracker), alarms: make(map[string]*watchedAlarm),
		results: make(chan result, maxSends), sending: make(map[string]tenancy.ProjectID),
	}
}

// Unreadable records are listed with these words, the project and the id of the alarm.
const (
	ruleName  = "alarm "
	stateName = "state of alarm "
)

// run samples and evaluates alarms until ctx ends, and then waits up to endWithin for notifications in flight.
func (r *watcher) run(ctx context.Context) {
	defer func() { // the next watcher reads these records again
		r.w.o.Unreadable.Forget(ruleName)
		r.w.o.Unreadable.Forget(stateName)
	}()
	var giveUp context.CancelFunc
	r.recording, giveUp = context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(endWithin, giveUp) })()
	pass := time.NewTicker(r.w.o.SampleEvery)
	defer pass.Stop()
	outbox := time.NewTicker(min(outboxEvery, r.w.o.SampleEvery))
	defer outbox.Stop()
	r.takeSample(ctx)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-pass.C:
			r.takeSample(ctx)
			r.removeDeleted(ctx)
		case <-outbox.C:
			r.send(ctx)
		case res := <-r.results:
			r.finish(res)
			r.send(ctx)
		}
	}
	for len(r.sending) > len(r.unrecorded) {
		r.finish(<-r.results)
	}
}

// takeSample stores one sample of all projects, and evaluates the alarms. A failure leaves a gap in the history.
func (r *watcher) takeSample(ctx context.Context) {
	begin := time.Now()
	// A sample that hangs must not delay the next one for long.
	limited, cancel := context.WithTimeout(ctx, max(3*r.w.o.SampleEvery, 5*time.Second))
	defer cancel()
	if err := r.sampleAll(limited, begin); err != nil && ctx.Err() == nil {
		r.w.stats.lost.Add(1)
		r.w.log.LogAttrs(ctx, slog.LevelWarn, "failed to collect or store a metrics sample", slog.Any("err", err))
	}
	r.send(limited)
}

func (r *watcher) sampleAll(ctx context.Context, begin time.Time) error {
	// The nodes are queried last, because they treat the counts in a response as collected.
	if err := r.readRules(ctx); err != nil {
		return fmt.Errorf("read alarms: %w", err)
	}
	c, err := r.w.o.Collector.Collect(ctx)
	if err != nil {
		return fmt.Errorf("collect: %w", err)
	}
	r.unsampled.Add(r.meters.Advance(c.Runs))
	latest := &Latest{At: c.At, Projects: c.Projects, Missing: c.Missing}
	var failed error
	live := make(map[tenancy.ProjectID]bool)
	for _, p := range c.Projects {
		live[p.ID] = true
		err := r.confine("sampling", p.ID, func() error { return r.sampleProject(ctx, p, latest) })
		if errors.Is(err, panics.ErrPanicked) {
			delete(r.trackers, p.ID) // the next one resumes from the stored sample
		}
		failed = errors.Join(failed, err)
	}
	failed = errors.Join(failed, r.evaluateAll(ctx, latest.Frames))
	maps.DeleteFunc(r.trackers, func(id tenancy.ProjectID, _ *sample.Tracker) bool { return !live[id] })
	maps.DeleteFunc(r.unsampled, func(id tenancy.ProjectID, _ map[sample.SeriesKey]sample.Counts) bool { return !live[id] })
	latest.Firing = r.firing()
	latest.Took = time.Since(begin)
	r.w.latest.Store(latest)
	if r.w.o.Alertmanager != nil {
		evaluated := maps.Clone(r.alarms)
		maps.DeleteFunc(evaluated, func(_ string, a *watchedAlarm) bool {
			frozen, _ := r.w.o.Suspended(a.project)
			return frozen // its alarms could never resolve
		})
		failed = errors.Join(failed, r.w.o.Alertmanager.post(ctx, evaluated, c.At))
	}
	return failed
}

// confine keeps a panic from affecting other projects, and pauses that kind of work for the project.
func (r *watcher) confine(work string, id tenancy.ProjectID, f func() error) error {
	return r.failed.Do(r.w.log, work, work+string(id), f, "project", string(id))
}

func (r *watcher) sampleProject(ctx context.Context, p Project, latest *Latest) error {
	t, err := r.tracker(ctx, p.ID)
	if err != nil {
		return err
	}
	passed := r.unsampled[p.ID]
	delete(r.unsampled, p.ID)
	if p.Err != nil {
		return errors.Join(fmt.Errorf("project %s: %w", p.ID, p.Err), r.recorder.Record(ctx, t.Gap(latest.At, passed)))
	}
	f := t.Advance(latest.At, p.Queues, passed)
	latest.Frames = append(latest.Frames, f)
	return r.recorder.Record(ctx, f)
}

// tracker returns the project's tracker. A new one continues with the totals of the last stored sample.
func (r *watcher) tracker(ctx context.Context, id tenancy.ProjectID) (*sample.Tracker, error) {
	t := r.trackers[id]
	if t != nil {
		return t, nil
	}
	t = sample.NewTracker(id)
	t.SetInterval(r.w.o.SampleEvery)
	last, ok, err := r.w.o.History.Last(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("project %s: %w", id, err)
	}
	if ok {
		t.Resume(last)
	}
	r.trackers[id] = t
	return t, nil
}

// readRules reads the rules that have changed. The first time it also reads the states that the last watcher has stored.
func (r *watcher) readRules(ctx context.Context) error {
	records, err := r.w.o.Records.List(ctx, "rule.>", r.nextRevision)
	if err != nil {
		return err
	}
	for _, record := range records {
		project, id, ok := splitKey(record.Key)
		if !ok {
			continue
		}
		key := journalKey(project, id)
		rule, err := decodeRule(record)
		if r.w.o.Unreadable.Note(ruleName+key, err) != nil {
			delete(r.alarms, key)
			continue
		}
		if rule.Deleted {
			r.deleted[record.Key] = true
			r.w.o.Unreadable.Forget(stateName + key)
			delete(r.alarms, key)
			continue
		}
		a := r.alarms[key]
		if a == nil {
			a = &watchedAlarm{project: project}
			if err := r.readState(ctx, a, id); errors.Is(err, stored.ErrUnreadable) {
				continue // until the rule is changed, or another node becomes the monitoring leader
			} else if err != nil {
				return err
			}
			r.alarms[key] = a
		}
		a.rule = rule.Rule
	}
	if n := len(records); n > 0 {
		r.nextRevision = records[n-1].Revision + 1
	}
	return nil
}

// removeDeleted removes deleted alarms in random order, for a quarter of the sampling interval, so that they cannot starve sampling.
func (r *watcher) removeDeleted(ctx context.Context) {
	end := time.Now().Add(r.w.o.SampleEvery / 4)
	ctx, cancel := context.WithDeadline(ctx, end.Add(5*time.Second))
	defer cancel()
	for key := range r.deleted {
		project, id, _ := splitKey(key)
		if frozen, _ := r.w.o.Suspended(project); frozen {
			continue // a move deletes alarms and restores them, which must not race with their removal
		}
		record, err := r.w.o.Records.Get(ctx, key)
		if rule, unreadable := decodeRule(record); err == nil && unreadable == nil && rule.Deleted { // a restore can bring it back
			err = r.removeAlarm(ctx, project, id)
		}
		if err != nil {
			r.w.log.LogAttrs(ctx, slog.LevelWarn, "failed to remove a deleted alarm; retrying", slog.Any("err", err))
			return
		}
		if delete(r.deleted, key); time.Now().After(end) {
			return
		}
	}
}

func (r *watcher) removeAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID) error {
	return errors.Join(
		r.w.o.Records.Purge(ctx, stateKey(project, id)),
		r.w.o.Journal.Forget(ctx, journalKey(project, id)),
		r.w.o.Records.Purge(ctx, ruleKey(project, id)),
	)
}

// readState reads the state of an alarm. If that is impossible, the alarm is not watched.
func (r *watcher) readState(ctx context.Context, a *watchedAlarm, id alarm.ID) error {
	record, err := r.w.o.Records.Get(ctx, stateKey(a.project, id))
	if err != nil {
		return err
	}
	a.revision = record.Revision
	a.state, err = decodeState(record)
	if r.w.o.Unreadable.Note(stateName+journalKey(a.project, id), err) != nil {
		delete(r.alarms, journalKey(a.project, id))
	}
	return err
}

// evaluateAll evaluates all alarms by rules that are no older than the sample: one may have been muted while the nodes were queried.
func (r *watcher) evaluateAll(ctx context.Context, frames []sample.Frame) (failed error) {
	if err := r.readRules(ctx); err != nil {
		return fmt.Errorf("read alarms: %w", err)
	}
	for _, f := range frames {
		failed = errors.Join(failed, r.confine("alarm evaluation", f.Project, func() error { return r.evaluate(ctx, f) }))
	}
	return failed
}

func (r *watcher) evaluate(ctx context.Context, f sample.Frame) error {
	var failed error
	for _, a := range r.alarms {
		if a.project != f.Project {
			continue
		}
		missing, err := r.follow(ctx, a, f)
		failed = errors.Join(failed, err)
		next, changes := a.state.Evaluate(a.rule, f)
		next.Missing = missing
		next = next.Notify(a.project, a.rule, f.At)
		failed = errors.Join(failed, r.save(ctx, a, next, changes), r.writeHistory(ctx, a))
	}
	return failed
}

func (r *watcher) firing() []FiringCount {
	counts := make(map[FiringCount]int)
	for _, a := range r.alarms {
		counts[FiringCount{Project: string(a.project), Severity: string(a.rule.Severity)}] += len(a.state.Firing())
	}
	all := make([]FiringCount, 0, len(counts))
	for c, n := range counts {
		c.Targets = n
		all = append(all, c)
	}
	return all
}
