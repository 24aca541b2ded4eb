package mapping

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/home"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy"
)

// maxAgeReads bounds how many messages one pass reads to learn how old they are.
const maxAgeReads = 200

// Figures combines what the members say of a project's streams with the records of its queues. It reads only what has
// changed since the last call, so an idle queue costs no request.
func (b *Broker) Figures(ctx context.Context, project tenancy.ProjectID, logs []LogFigures) ([]dms.QueueFigures, error) {
	s, release, err := b.session(ctx, project)
	if err != nil {
		return nil, err
	}
	defer release()
	return s.figures.pass(ctx, mergeLogs(logs))
}

// figures is what a session remembers from one pass over its queues to the next.
type figures struct {
	s *session

	passing   sync.Mutex // one pass at a time; guards all but dirty and rounds.heard
	rounds    rounds
	ageReads  int // how many messages this pass may still read for their age
	deadAt    uint64
	dead      map[dms.GroupID]deadFigures
	firsts    map[dms.GroupID]firstUnsettled
	counted   map[dms.GroupID]labelledCount
	unserved  map[dms.QueueID]unserved
	scheduled map[dms.QueueID]scheduledCount
	settings  map[dms.QueueID]queueSettings

	slept []dms.QueueID // that have slept, and may have no stream

	mu        sync.Mutex
	dirty     map[string]bool // keys of groups whose dead letters have changed
	moreSlept bool
}

// unserved is the journal of a queue without a home, and the record that the queue had when it was read.
type unserved struct {
	journal *home.Unserved
	record  *layout.Record
	first   uint64 // of the stream, before the journal was read
}

// deadFigures count the dead letters of a group, and its redriven ones.
type deadFigures struct {
	made, waiting, redriven int64
	at                      [2]home.LineSummary
}

// labelledCount is how many messages with a group's labels wait.
type labelledCount struct {
	at          home.LineSummary
	first, last uint64
	available   int64
}

// firstUnsettled is the first unsettled message of a group.
type firstUnsettled struct {
	floor uint64
	known bool // at is when it was stored; otherwise it is a guess
	at    time.Time
}

func newFigures(s *session) *figures {
	return &figures{
		s: s, dead: make(map[dms.GroupID]deadFigures), firsts: make(map[dms.GroupID]firstUnsettled), counted: make(map[dms.GroupID]labelledCount),
		unserved: make(map[dms.QueueID]unserved), dirty: make(map[string]bool),
		scheduled: make(map[dms.QueueID]scheduledCount), settings: make(map[dms.QueueID]queueSettings),
	}
}

// deadChanged notes that dead letters of a group have changed. It gets the tokens of the queue and the group.
func (f *figures) deadChanged(_, group string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dirty[group] = true
}

// sleptChanged notes that another queue has slept.
func (f *figures) sleptChanged() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.moreSlept = true
}

func (f *figures) pass(ctx context.Context, logs map[string]*LogFigures) (all []dms.QueueFigures, err error) {
	f.passing.Lock()
	defer f.passing.Unlock()
	defer func() {
		if err != nil {
			f.rounds.repeat()
		}
	}()
	f.rounds.begin(ctx, f.s, logs)
	f.ageReads = maxAgeReads
	f.mu.Lock()
	dirty := f.dirty
	f.dirty = make(map[string]bool)
	slept := f.moreSlept
	f.moreSlept = false
	f.mu.Unlock()
	selected, err := f.selectStreams(ctx, logs, slept)
	if err != nil {
		return nil, project.ToError(err)
	}
	deadLog := logs[layout.DeadStream]
	if deadLog != nil && deadLog.Led && deadLog.First != f.deadAt {
		f.deadAt = deadLog.First // some have expired, of unknown groups
		clear(f.dead)
	}
	live := make(map[dms.GroupID]bool)
	for _, id := range slices.Sorted(maps.Keys(selected)) {
		stream := selected[id]
		if !stream.Led {
			all = append(all, dms.QueueFigures{Ref: dms.QueueRef{Project: f.s.ID, Queue: id}, Unknown: true})
			continue
		}
		q, err := f.s.Queue(ctx, id)
		if project.Has(err, dms.QueueNotFound) {
			continue // deleted a moment ago
		}
		if project.Unreadable(err) {
			all = append(all, dms.QueueFigures{Ref: dms.QueueRef{Project: f.s.ID, Queue: id}, Unknown: true})
			continue
		}
		if err != nil {
			return nil, err
		}
		one, err := f.queue(ctx, q, stream.LogFigures, dirty, deadLog != nil, f.rounds.of(id, stream.asleep))
		if project.Unreadable(err) {
			all = append(all, dms.QueueFigures{Ref: q.Ref, Unknown: true})
			continue
		}
		if err != nil {
			return nil, err
		}
		one.Scheduled = f.countScheduled(ctx, id, stream.LogFigures, logs[layout.DelayStream])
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
			delete(f.unserved, id)
			delete(f.scheduled, id)
		}
	}
	f.markDeadQueues(all)
	return all, nil
}

func (f *figures) queue(ctx context.Context, q *project.Queue, log *LogFigures, dirty map[string]bool, buried bool, again rereads) (dms.QueueFigures, error) {
	out := dms.QueueFigures{
		Ref: q.Ref, Name: q.Name, Mode: q.Mode, Complete: true,
		Messages: int64(log.Messages), Bytes: int64(log.Bytes), First: log.First, Last: log.Last,
	}
	if again.record {
		q.Forget()
	}
	r, err := f.s.RecordOf(ctx, q)
	if err != nil {
		return out, err
	}
	now := q.Queue
	r.Attributes.Apply(&now)
	f.settings[q.Ref.Queue] = queueSettings{now, r}
	out.Retention, out.Keep = now.Retention, now.Keep
	if !f.s.b.Serving() {
		out.Complete = false
		return out, nil
	}
	standings := log.Groups
	if log.Home {
		delete(f.unserved, q.Ref.Queue)
	} else {
		var err error
		if standings, err = f.withoutHome(ctx, q, r, log.First, again.journal); err != nil {
			return out, project.ToError(err)
		}
		if journal := f.unserved[q.Ref.Queue].journal; journal != nil {
			log.Extent = journal.Extent()
		}
	}
	visible := log.visible()
	out.Messages, out.First, out.Last = int64(visible.Messages), visible.First, visible.Last
	for _, g := range r.Groups {
		at := home.GroupSummary{}
		if r.Stream.NeverWoken() {
			at.Totals = &home.Totals{}
		}
		if i := slices.IndexFunc(standings, func(s home.GroupSummary) bool { return s.ID == g.ID }); i >= 0 {
			at = standings[i]
		}
		one, err := f.group(ctx, q, g, log, at)
		if err != nil {
			return out, err
		}
		if buried && (q.DeadLetters() || g.Redriven) {
			have, ok := f.dead[g.ID]
			if !ok || again.dead || dirty[layout.GroupToken(g.ID)] || have.at != [2]home.LineSummary{at.Dead, at.Redriven} {
				if have, err = f.deadLetters(ctx, q, g, at); err != nil {
					return out, project.ToError(err)
				}
				f.dead[g.ID] = have
			}
			one.DeadMade, one.DeadWaiting = have.made, have.waiting
			one.Available, one.Outstanding = one.Available+have.redriven, one.Outstanding+int64(at.Redriven.Out)
		}
		if err := f.addActivity(ctx, q, log, at.Activity, &one); err != nil {
			return out, err
		}
		out.Groups = append(out.Groups, one)
	}
	return out, nil
}

// withoutHome returns how far the groups of a queue are that has no home. Nobody uses them, so the journal is read again
// only now and then.
func (f *figures) withoutHome(ctx context.Context, q *project.Queue, r *layout.Record, first uint64, refresh bool) ([]home.GroupSummary, error) {
	if r.Stream.NeverWoken() {
		return nil, nil
	}
	known, at := f.unserved[q.Ref.Queue], home.Retained{First: first, DeadFirst: f.deadAt}
	if known.journal != nil && known.journal.Outdated(r, at) {
		known.journal = nil
	}
	// With an older journal, messages that were consumed or purged since would count as expired.
	if known.journal == nil || refresh || first != known.first || r.Stream.Asleep() && r != known.record {
		journal, err := f.s.ReadUnserved(ctx, q, known.journal)
		if err != nil {
			return nil, err
		}
		known = unserved{journal, r, first}
		f.unserved[q.Ref.Queue] = known
	}
	return known.journal.Statistics(r, at), nil
}
