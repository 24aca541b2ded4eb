package rest

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"dms/facade/api"
	"dms/facade/rest/live"
	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/panics"
)

// The names of events.
const (
	topicQueues = "queues"
	topicGroups = "groups"
	topicAlarms = "alarms"
	topicJobs   = "jobs"
	topicStatus = "status"
)

const (
	// refreshInterval is how often a project is read. A change is sent within this time.
	refreshInterval = time.Second
	refreshLinger   = 15 * time.Second
	refreshTimeout  = 5 * time.Second
	// storedPerSecond sets how often alarms and jobs are read. They are stored as separate records, so they cost more to read than
	// statistics. The interval is one second for each storedPerSecond records, and at least two seconds.
	storedPerSecond = 10
)

func encodeUpdate(u live.Update, redacted bool) []byte {
	changed := convert(u.Changed, func(item live.Item) json.RawMessage {
		if redacted && item.Less != nil {
			return item.Less
		}
		return item.Data
	})
	return mustJSON(api.UpdateEvent{Full: u.Full, Changed: changed, Removed: convert(u.Removed, func(item live.Item) string { return item.ID })})
}

// readerCache has the results that a project's reader renews only once in a sampling interval.
type readerCache struct {
	sample  latestSample
	holders holderCache
}

// projectReader returns a function that reads the state of a project, once for all its event streams.
func (a *Adapter) projectReader(subject string) func(context.Context) live.Seen {
	turn := 0 // calls until alarms and jobs are read again
	var cache readerCache
	var failed panics.Backoff
	return func(ctx context.Context) live.Seen {
		var l *projectState
		read := func() error { l = a.readProject(ctx, tenancy.ProjectID(subject), turn <= 0, &cache); return nil }
		if err := failed.Do(a.Log, "live events", "", read, "project", subject); err != nil {
			l, cache = &projectState{seen: live.Seen{Topics: make(map[string][]live.Item)}}, readerCache{}
			l.recordTopics(err, topicQueues, topicGroups, topicAlarms, topicJobs)
		}
		if turn--; turn < 0 {
			stored := len(l.seen.Topics[topicAlarms]) + len(l.seen.Topics[topicJobs])
			turn = max(2, stored/storedPerSecond) - 1
		}
		return l.seen
	}
}

// readProject reads the statistics of queues and groups and, if stored is true, alarms and jobs.
func (a *Adapter) readProject(ctx context.Context, project tenancy.ProjectID, stored bool, cache *readerCache) *projectState {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	l := &projectState{seen: live.Seen{Topics: make(map[string][]live.Item)}, incomplete: make(map[domain.QueueID]bool)}
	l.seen.Unsure = func(topic string, i live.Item) bool {
		return topic == topicStatus || l.incomplete[domain.QueueID(i.Owner)]
	}
	queues, figuresErr := a.Stats.Stats(ctx, project)
	if l.recordTopics(figuresErr, topicQueues, topicGroups) {
		groups := l.queues(a.Now(), queues, a.recentRows(ctx, project, &cache.sample))
		a.addHolders(ctx, project, groups, &cache.holders)
		l.groups(groups)
		l.seen.Partial = map[string]bool{topicQueues: l.unknown, topicGroups: len(l.incomplete) > 0}
	}
	errs := []error{figuresErr}
	if stored {
		rules, states, err := a.Alarms.Alarms(ctx, project)
		errs = append(errs, err)
		if l.recordTopics(err, topicAlarms) {
			for i, rule := range rules {
				l.add(topicAlarms, string(rule.ID), "", a.newAlarmItem(rule, states[i]))
				l.redactLast(topicAlarms, a.newAlarmItem(redactWebhooks(rule), states[i]))
			}
		}
		jobs, err := a.Broker.Jobs(ctx, domain.QueueRef{Project: project})
		errs = append(errs, err)
		if l.recordTopics(err, topicJobs) {
			for _, j := range jobs {
				l.add(topicJobs, string(j.ID), "", newJobItem(j))
			}
		}
	}
	if err := errors.Join(errs...); err != nil && ctx.Err() == nil {
		a.Log.LogAttrs(ctx, slog.LevelDebug, "failed to read project state; live events are incomplete", slog.String("project", string(project)), slog.Any("err", err))
	}
	return l
}

type projectState struct {
	seen       live.Seen
	incomplete map[domain.QueueID]bool // queues whose groups are not all known
	unknown    bool                    // some queues have no data
}

// recordTopics records in the status topic whether the topics could be read.
func (l *projectState) recordTopics(err error, topics ...string) bool {
	state := "current"
	if err != nil {
		state = "stale"
	}
	for _, t := range topics {
		l.add(topicStatus, t, "", api.StatusEvent{ID: t, State: state})
		if err == nil {
			l.seen.Topics[t] = nil // the topic may be empty
		}
	}
	return err == nil
}

func (l *projectState) add(topic, id, owner string, v any) {
	l.seen.Topics[topic] = append(l.seen.Topics[topic], live.Item{ID: id, Owner: owner, Data: mustJSON(v)})
}

// redactLast sets the form of a topic's latest item for callers who do not manage the project.
func (l *projectState) redactLast(topic string, v any) {
	added := l.seen.Topics[topic]
	added[len(added)-1].Less = mustJSON(v)
}

func (l *projectState) groups(groups []api.GroupStats) {
	for _, g := range groups {
		l.add(topicGroups, string(g.ID), string(g.Queue), g)
		if g.Holder != nil {
			l.redactLast(topicGroups, withoutAddress(g))
		}
	}
}

// queues adds the queues, and returns their groups.
func (l *projectState) queues(now time.Time, queues []domain.QueueStats, rows map[domain.GroupID]sample.Row) (groups []api.GroupStats) {
	for _, q := range queues {
		id := q.Ref.Queue
		if q.Unknown || !q.Complete {
			l.incomplete[id] = true
		}
		if q.Unknown {
			l.unknown = true
			continue
		}
		if !q.Missing {
			l.add(topicQueues, string(id), string(id), newQueueEvent(q))
		}
		for _, g := range q.Groups {
			groups = append(groups, newGroupEvent(now, q, g, rows[g.ID]))
		}
	}
	return groups
}
