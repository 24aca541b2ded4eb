// Package history keeps samples for hours and days, and returns the metrics of a time range. It stores bytes through an interface.
package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy"
)

const (
	FineFor   = 6 * time.Hour  // every sample
	CoarseFor = 72 * time.Hour // one sample a minute
	coarse    = time.Minute
)

// Log stores entries and drops old ones. It returns the entries of a key in the order in which they were added.
type Log interface {
	// Append stores an entry, once for each id.
	Append(ctx context.Context, key, id string, value []byte) error
	// Read calls f with the entries from the time on.
	Read(ctx context.Context, key string, from time.Time, f func(at time.Time, value []byte) error) error
	Last(ctx context.Context, key string) (at time.Time, value []byte, ok bool, err error)
}

type History struct {
	fine, coarse Log
}

// New returns a History. fine keeps every sample for a short time, coarse one sample a minute for longer.
func New(fine, coarse Log) *History { return &History{fine: fine, coarse: coarse} }

// Recorder stores samples. Only the monitoring leader has one. It is not safe for concurrent use.
type Recorder struct {
	h    *History
	last map[tenancy.ProjectID]time.Time // time of the last sample in History.coarse
}

func (h *History) Recorder() *Recorder {
	return &Recorder{h: h, last: make(map[tenancy.ProjectID]time.Time)}
}

func (r *Recorder) Record(ctx context.Context, f sample.Frame) error {
	rows := slices.Concat(f.Rows, f.Carried)
	if len(rows) == 0 {
		return nil
	}
	value, err := encode(rows)
	if err != nil {
		return err
	}
	key := string(f.Project)
	if err := r.h.fine.Append(ctx, key, fmt.Sprintf("%s.%d", key, f.At.UnixNano()), value); err != nil {
		return fmt.Errorf("record sample: %w", err)
	}
	minute := f.At.Truncate(coarse)
	if len(f.Rows) == 0 || !minute.After(r.last[f.Project]) { // a later sample of the minute may have metrics
		return nil
	}
	// If another node has stored a sample of this minute, the id keeps this one out.
	if err := r.h.coarse.Append(ctx, key, fmt.Sprintf("%s.%d", key, minute.Unix()), value); err != nil {
		return fmt.Errorf("record sample: %w", err)
	}
	r.last[f.Project] = minute
	return nil
}

// Last returns the project's newest sample, without names. ok is false if it is missing or unreadable; totals then start at 0.
func (h *History) Last(ctx context.Context, project tenancy.ProjectID) (sample.Frame, bool, error) {
	at, value, ok, err := h.fine.Last(ctx, string(project))
	if err != nil || !ok {
		return sample.Frame{}, false, err
	}
	f := sample.Frame{Project: project, At: at}
	err = decode(value, func(r sample.Row) {
		r.Values = append([]int64(nil), r.Values...)
		f.Rows = append(f.Rows, r)
	})
	if err != nil {
		return sample.Frame{}, false, nil
	}
	return f, true, nil
}

// Query selects values of metrics between two times. There is one point for each step.
type Query struct {
	Metrics  []sample.Metric
	Key      sample.Key              // an empty queue or group selects all
	Queues   map[domain.QueueID]bool // selects only these, unless it is nil
	From, To time.Time
	Step     time.Duration
}

const MaxPoints = 2000 // of one series

// Points returns the number of points of each series.
func (q Query) Points() int { return int((q.To.Sub(q.From) + q.Step - 1) / q.Step) }

// Series is a metric of one queue or group. Points[i] is for the step that begins at From + i ×
// Step: the mean of a gauge or the last value of a total. It is nil if nothing is known.
type Series struct {
	Metric sample.Metric
	Key    sample.Key
	Points []*float64
}

type cell struct {
	sum  float64
	n    int
	last int64
}

// Query returns the selected series.
func (h *History) Query(ctx context.Context, project tenancy.ProjectID, q Query, now time.Time) ([]Series, error) {
	if q.Step <= 0 || !q.To.After(q.From) || q.Points() > MaxPoints {
		return nil, errors.New("query: the range does not fit the step")
	}
	log := h.fine
	if now.Sub(q.From) > FineFor || q.Step >= coarse && q.To.Sub(q.From) > time.Hour {
		log = h.coarse
	}
	places := make([]int, len(q.Metrics))
	for i, m := range q.Metrics {
		_, places[i], _ = sample.Find(m.ID)
	}
	type id struct {
		metric int
		key    sample.Key
	}
	cells := make(map[id][]cell)
	var order []id
	err := log.Read(ctx, string(project), q.From, func(at time.Time, value []byte) error {
		i := int(at.Sub(q.From) / q.Step)
		if at.Before(q.From) || i >= q.Points() {
			return nil
		}
		// A corrupt sample is a gap in the series.
		_ = decode(value, func(r sample.Row) {
			if q.Key.Queue != "" && r.Queue != q.Key.Queue || q.Key.Group != "" && r.Group != q.Key.Group || q.Queues != nil && !q.Queues[r.Queue] {
				return
			}
			for m, metric := range q.Metrics {
				if metric.Level != r.Level() {
					continue
				}
				at := id{m, r.Key}
				series, ok := cells[at]
				if !ok {
					series = make([]cell, q.Points())
					cells[at] = series
					order = append(order, at)
				}
				if v, ok := r.Value(places[m]); ok {
					c := &series[i]
					c.sum, c.n, c.last = c.sum+float64(v), c.n+1, v
				}
			}
		})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("query: %w", err)
	}
	all := make([]Series, len(order))
	for i, at := range order {
		m := q.Metrics[at.metric]
		s := Series{Metric: m, Key: at.key, Points: make([]*float64, q.Points())}
		for p, c := range cells[at] {
			if c.n == 0 {
				continue
			}
			v := float64(c.last)
			if m.Kind == sample.Gauge {
				v = c.sum / float64(c.n)
			}
			s.Points[p] = &v
		}
		all[i] = s
	}
	return all, nil
}
