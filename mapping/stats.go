package mapping

import (
	"context"
	"slices"
	"sync"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/panics"

	"golang.org/x/sync/semaphore"
)

// maxAgeReads limits how many messages one statistics pass reads to determine their age.
const maxAgeReads = 200

// Stats computes a project's queue statistics from the records and the stream statistics of all nodes. It reads only what has changed since
// the last call, so an idle queue costs no request.
func (b *Broker) Stats(ctx context.Context, project tenancy.ProjectID, logs []StreamStats) ([]domain.QueueStats, error) {
	return inSession(ctx, b.session, project, func(s *session) ([]domain.QueueStats, error) {
		all, err := s.stats.collect(ctx, mergeStreamStats(logs))
		addIdleConsumers(all, logs)
		return all, err
	})
}

// statsCollector computes a project's queue statistics, and caches data between sampling passes.
type statsCollector struct {
	s *session

	pass      *semaphore.Weighted // serializes sampling passes; guards all fields except those under mu and the gap detector
	schedule  refreshSchedule
	ageReads  int // how many more messages this sampling pass may read to find their age
	deadAt    uint64
	dead      map[domain.GroupID]deadLetterCounts
	firsts    map[domain.GroupID]firstUnsettled
	counted   map[domain.GroupID]taggedCount
	journals  map[domain.QueueID]cachedJournal
	scheduled map[domain.QueueID]scheduledCount
	failed    map[domain.QueueID]failedCount
	settings  map[domain.QueueID]queueSettings

	hibernated []domain.QueueID // queues that have ever hibernated, and may have no stream

	mu              sync.Mutex
	dirty           map[string]bool // subject tokens of the groups whose dead letters have changed
	hibernatedStale bool
}

type deadLetterCounts struct {
	total, waiting, redriven int64
	at                       [2]coordinator.StateSummary
}

// taggedCount caches the number of messages in a consumer group's backlog that match its tag filter.
type taggedCount struct {
	at          coordinator.StateSummary
	first, last uint64
	available   int64
}

// firstUnsettled caches when the oldest message in a consumer group's backlog was stored.
type firstUnsettled struct {
	floor uint64
	known bool // true if the field at is exact, not an estimate
	at    time.Time
}

func newStatsCollector(s *session) *statsCollector {
	return &statsCollector{
		pass: semaphore.NewWeighted(1),
		s:    s, dead: make(map[domain.GroupID]deadLetterCounts), firsts: make(map[domain.GroupID]firstUnsettled), counted: make(map[domain.GroupID]taggedCount),
		journals: make(map[domain.QueueID]cachedJournal), dirty: make(map[string]bool),
		failed:    make(map[domain.QueueID]failedCount),
		scheduled: make(map[domain.QueueID]scheduledCount), settings: make(map[domain.QueueID]queueSettings),
	}
}

// deadChanged invalidates a group's cached dead-letter counts, given the subject tokens of the queue and the group.
func (f *statsCollector) deadChanged(_, group string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dirty[group] = true
}

func (f *statsCollector) hibernatedChanged() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hibernatedStale = true
}

// discardCaches drops the data that an interrupted pass may have left inconsistent. The caller holds f.pass.
func (f *statsCollector) discardCaches() {
	clear(f.dead)
	clear(f.firsts)
	clear(f.counted)
	clear(f.journals)
	clear(f.scheduled)
	clear(f.failed)
	clear(f.settings)
	f.schedule.invalidateAll()
	f.hibernatedChanged()
}

func (f *statsCollector) collect(ctx context.Context, logs map[string]*StreamStats) (all []domain.QueueStats, err error) {
	if err := f.pass.Acquire(ctx, 1); err != nil { // the sample of all projects must not wait beyond its deadline
		return nil, store.ToError(err)
	}
	defer f.pass.Release(1)
	defer func() {
		if v := recover(); v != nil {
			f.discardCaches()
			panic(panics.Capture(v))
		}
		if err != nil {
			f.schedule.invalidateAll()
		}
	}()
	f.schedule.begin(ctx, f.s, logs)
	f.ageReads = maxAgeReads
	f.mu.Lock()
	dirty := f.dirty
	f.dirty = make(map[string]bool)
	hibernated := f.hibernatedStale
	f.hibernatedStale = false
	f.mu.Unlock()
	selected, err := f.selectStreams(ctx, logs, hibernated)
	if err != nil {
		return nil, store.ToError(err)
	}
	deadLog := logs[schema.DeadStream]
	if deadLog != nil && deadLog.Led && deadLog.First != f.deadAt {
		f.deadAt = deadLog.First // dead letters have expired, possibly in any group
		clear(f.dead)
	}
	loaded, err := f.loadQueues(ctx, selected)
	if err != nil {
		return nil, err
	}
	live := make(map[domain.GroupID]bool)
	for _, l := range loaded {
		unknown := domain.QueueStats{Ref: domain.QueueRef{Project: f.s.store.ID, Queue: l.id}, Unknown: true}
		if l.deleted {
			continue
		}
		if l.queue == nil {
			all = append(all, unknown)
			continue
		}
		one, err := f.queue(ctx, l, dirty, deadLog != nil)
		if store.Unreadable(err) {
			all = append(all, unknown)
			continue
		}
		if err != nil {
			return nil, err
		}
		one.Scheduled = f.countScheduled(ctx, l.id, l.stream.StreamStats, logs[schema.DelayStream])
		for _, g := range one.Groups {
			live[g.ID] = true
		}
		all = append(all, one)
	}
	for id := range f.firsts {
		if !live[id] {
			delete(f.firsts, id)
			delete(f.dead, id)
			delete(f.counted, id)
		}
	}
	for id := range f.settings {
		if _, exists := selected[id]; !exists {
			delete(f.settings, id)
			delete(f.journals, id)
			delete(f.scheduled, id)
			delete(f.failed, id)
		}
	}
	f.markDeadQueues(ctx, all)
	return all, nil
}

func (f *statsCollector) queue(ctx context.Context, l loadedQueue, dirty map[string]bool, deadLettered bool) (domain.QueueStats, error) {
	q, r, log := l.queue, l.record, l.stream.StreamStats
	out := domain.QueueStats{
		Ref: q.Ref, Name: q.Name, Mode: q.Mode, Complete: true,
		Messages: int64(log.Messages), Bytes: int64(log.Bytes), First: log.First, Last: log.Last,
	}
	now := q.Settings(r)
	f.settings[q.Ref.Queue] = queueSettings{now, r}
	out.Retention, out.Keep, out.MaxBytes = now.Retention, now.Keep, now.MaxBytes
	if l.offline.journal != nil {
		log.RetainedRange = l.offline.journal.RetainedRange()
	}
	visible := log.visible()
	out.Messages, out.First, out.Last = int64(visible.Messages), visible.First, visible.Last
	for _, g := range r.Groups {
		at := coordinator.GroupSummary{}
		if r.Stream.NeverWoken() {
			at.Totals = &coordinator.Totals{}
		}
		if i := slices.IndexFunc(l.groups, func(s coordinator.GroupSummary) bool { return s.ID == g.ID }); i >= 0 {
			at = l.groups[i]
		}
		one, err := f.group(ctx, q, g, log, at)
		if err != nil {
			return out, err
		}
		if deadLettered && (q.DeadLetters() || g.Redriven) {
			have, ok := f.dead[g.ID]
			if !ok || l.again.dead || dirty[schema.GroupToken(g.ID)] || have.at != [2]coordinator.StateSummary{at.Dead, at.Redriven} {
				if have, err = f.deadLetters(ctx, q, g, at); err != nil {
					return out, store.ToError(err)
				}
				f.dead[g.ID] = have
			}
			one.DeadMade, one.DeadWaiting = have.total, have.waiting
			one.Available, one.Outstanding = one.Available+have.redriven, one.Outstanding+int64(at.Redriven.Out)
		}
		f.addTarget(g, at.Activity, &one)
		if err := f.addActivity(ctx, q, log, at.Activity, &one); err != nil {
			return out, err
		}
		out.Groups = append(out.Groups, one)
	}
	err := f.addSharing(ctx, q, r, &out)
	return out, err
}
