package facade

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/monitor/history"
	"dms/monitor/sample"
)

// Limits of a question about metrics.
const (
	mostMetrics = 10
	mostQueues  = 100
	leastStep   = time.Second
	mostStep    = 24 * time.Hour
	// defaultPoints is about how many points there are without a step in the question.
	defaultPoints = 120
)

type metricList struct {
	Metrics []sample.Metric `json:"metrics"`
}

type metricData struct {
	From   int64          `json:"from"` // epoch milliseconds
	To     int64          `json:"to"`
	Step   int64          `json:"step"` // seconds
	Series []metricSeries `json:"series"`
}

type metricSeries struct {
	Metric  string        `json:"metric"`
	Unit    string        `json:"unit"`
	QueueID dms.QueueID   `json:"queue_id"`
	GroupID dms.GroupID   `json:"group_id,omitempty"`
	Points  []metricPoint `json:"points"`
}

type metricPoint struct {
	Time  int64    `json:"timestamp"` // epoch milliseconds, the beginning of the step
	Value *float64 `json:"value"`     // null where nothing is known
}

// showMetrics lists all metrics or, if the question names some, answers with their figures.
func (a *API) showMetrics(c *call) error {
	if !c.query.Has("metric") {
		return c.encode(http.StatusOK, metricList{sample.All()})
	}
	now := a.o.Now()
	q, err := c.metricQuery(now)
	if err != nil {
		return err
	}
	found, err := a.o.Metrics.Query(c.ctx(), c.project.ID, q, now)
	if err != nil {
		return unavailable(err)
	}
	data := metricData{From: q.From.UnixMilli(), To: q.To.UnixMilli(), Step: int64(q.Step / time.Second), Series: make([]metricSeries, len(found))}
	for i, s := range found {
		one := metricSeries{Metric: s.Metric.ID, Unit: s.Metric.Unit, QueueID: s.Key.Queue, GroupID: s.Key.Group}
		for p, v := range s.Points {
			one.Points = append(one.Points, metricPoint{q.From.Add(time.Duration(p) * q.Step).UnixMilli(), v})
		}
		data.Series[i] = one
	}
	return c.encode(http.StatusOK, data)
}

// metricQuery reads the parameters of such a question.
func (c *call) metricQuery(now time.Time) (q history.Query, err error) {
	p := &c.query
	for _, value := range p.Values["metric"] {
		for id := range strings.SplitSeq(value, ",") {
			m, _, ok := sample.Find(id)
			if !ok {
				return q, dms.Errorf(dms.BadParameters, "unknown metric; omit the metric parameter to list the available metrics")
			}
			q.Metrics = append(q.Metrics, m)
		}
	}
	if len(q.Metrics) > mostMetrics {
		return q, dms.Errorf(dms.BadParameters, "metric must name at most %d metrics", mostMetrics)
	}
	if v := p.single("queue"); v != "" {
		q.Key.Queue, err = c.queueID(v)
		p.refuse(err)
	}
	if v := p.single("queues"); v != "" {
		q.Queues = make(map[dms.QueueID]bool)
		for text := range strings.SplitSeq(v, ",") {
			id, err := c.queueID(text)
			p.refuse(err)
			q.Queues[id] = true
		}
		if len(q.Queues) > mostQueues {
			p.refuse(dms.Errorf(dms.BadParameters, "queues must name at most %d queues", mostQueues))
		}
	}
	if v := p.single("group"); v != "" {
		q.Key.Group, err = dms.ParseGroupID(v)
		p.refuse(err)
	}
	q.To = p.moment("to", now)
	q.From = p.moment("from", q.To.Add(-time.Hour))
	span := q.To.Sub(q.From)
	if span <= 0 || span > history.CoarseFor {
		p.refuse(dms.Errorf(dms.BadParameters, "from must be before to, by at most 72 hours"))
	}
	q.Step = max((span / defaultPoints).Truncate(10*time.Second), 10*time.Second)
	if v := p.single("step"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil || n < int(leastStep/time.Second) || n > int(mostStep/time.Second) {
			p.refuse(dms.Errorf(dms.BadParameters, "step must be 1 to 86400 seconds"))
		}
		q.Step = time.Duration(n) * time.Second
	}
	if p.err == nil && q.Points() > history.MostPoints {
		p.refuse(dms.Errorf(dms.BadParameters, "step is too small: there would be more than %d points", history.MostPoints))
	}
	return q, p.err
}

// moment reads a time in milliseconds since 1970.
func (q *parameters) moment(name string, absent time.Time) time.Time {
	v := q.single(name)
	if v == "" {
		return absent
	}
	ms, err := strconv.ParseInt(v, 10, 64)
	if err != nil || ms < 0 || ms > 1<<50 {
		q.refuse(dms.Errorf(dms.BadParameters, "%s must be a Unix time in milliseconds", name))
	}
	return countable(time.UnixMilli(ms))
}
