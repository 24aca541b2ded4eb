package monitor

import (
	"context"
	"maps"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// queueSeries is a counter with one series per queue or group. The SDK's own counters cannot remove a series.
type queueSeries struct {
	operation string
	limit     int

	mu       sync.Mutex
	series   map[sample.SeriesKey]*series
	overflow int64 // counted for the series beyond the limit
}

type series struct {
	attributes attribute.Set
	count      int64
	used       time.Time
}

func newQueueSeries(operation string, limit int) *queueSeries {
	// The SDK has the same limit, and reserves one series for the overflow.
	return &queueSeries{operation: operation, limit: limit - 1, series: make(map[sample.SeriesKey]*series)}
}

func (q *queueSeries) add(ref domain.QueueRef, group domain.GroupID, n int, now time.Time) {
	place := sample.SeriesKey{Project: ref.Project, Queue: ref.Queue, Group: group}
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.series[place]
	if s == nil {
		if len(q.series) >= q.limit {
			q.overflow += int64(n)
			return
		}
		s = &series{attributes: attribute.NewSet(queueAttributes(q.operation, ref.Project, string(ref.Queue), string(group))...)}
		q.series[place] = s
	}
	s.count += int64(n)
	s.used = now
}

// snapshot lets a collection run without blocking requests.
func (q *queueSeries) snapshot() (all []series, overflow int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	all = make([]series, 0, len(q.series))
	for _, s := range q.series {
		all = append(all, *s)
	}
	return all, q.overflow
}

func (q *queueSeries) observe(_ context.Context, o metric.Int64Observer) error {
	all, overflow := q.snapshot()
	for _, s := range all {
		o.Observe(s.count, metric.WithAttributeSet(s.attributes))
	}
	if overflow > 0 {
		o.Observe(overflow, metric.WithAttributes(attribute.Bool("otel.metric.overflow", true)))
	}
	return nil
}

// addIdleProjects adds the projects with a series that was last used before a time.
func (q *queueSeries) addIdleProjects(projects map[tenancy.ProjectID]bool, before time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for place, s := range q.series {
		if s.used.Before(before) {
			projects[place.Project] = true
		}
	}
}

func (q *queueSeries) remove(gone func(sample.SeriesKey, *series) bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.series, gone)
}

// DropDeletedSeries removes this node's message counters of deleted queues, groups and projects. latest returns a project's
// newest stored sample, an empty current one if the project is deleted, and false if it cannot tell. A series is removed
// if a sample that is at least margin younger than its last use lacks it. The margin covers a sample that was in progress.
func (t *Telemetry) DropDeletedSeries(margin time.Duration, latest func(tenancy.ProjectID) (sample.Frame, bool)) {
	projects, idleBefore := make(map[tenancy.ProjectID]bool), time.Now().Add(-margin)
	t.sent.addIdleProjects(projects, idleBefore)
	t.consumed.addIdleProjects(projects, idleBefore)
	sampledAt, exists := make(map[tenancy.ProjectID]time.Time), make(map[sample.SeriesKey]bool)
	for project := range projects {
		if f, ok := latest(project); ok {
			sampledAt[project] = f.At
			for _, r := range f.Rows {
				exists[sample.SeriesKey{Project: project, Queue: r.Queue, Group: r.Group}] = true
			}
		}
	}
	gone := func(p sample.SeriesKey, s *series) bool {
		return !exists[p] && sampledAt[p.Project].After(s.used.Add(margin))
	}
	t.sent.remove(gone)
	t.consumed.remove(gone)
}
