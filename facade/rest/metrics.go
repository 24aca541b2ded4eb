package rest

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/tenancy/base/errcode"
)

// Limits of a metrics query.
const (
	maxMetrics = 10
	maxQueues  = 100
	maxStep    = 86400 // seconds
	// defaultPoints is the approximate number of points if the query has no step.
	defaultPoints = 120
)

// showMetrics lists the available metrics, or returns the data of those that the query names.
func (a *Adapter) showMetrics(c *middleware.Call) error {
	if !c.Query.Has("metric") {
		return c.JSON(http.StatusOK, api.MetricList{Metrics: sample.All()})
	}
	now := a.Now()
	q, err := parseMetricQuery(c, now)
	if err != nil {
		return err
	}
	found, err := a.History.Query(c.Context(), c.Project.ID, q, now)
	if err != nil {
		return apierror.Unavailable(err)
	}
	data := api.MetricData{From: q.From.UnixMilli(), To: q.To.UnixMilli(), Step: int64(q.Step / time.Second), Series: make([]api.MetricSeries, len(found))}
	for i, s := range found {
		one := api.MetricSeries{Metric: s.Metric.ID, Unit: s.Metric.Unit, QueueID: s.Key.Queue, GroupID: s.Key.Group}
		for p, v := range s.Points {
			one.Points = append(one.Points, api.MetricPoint{Time: q.From.Add(time.Duration(p) * q.Step).UnixMilli(), Value: v})
		}
		data.Series[i] = one
	}
	return c.JSON(http.StatusOK, data)
}

func parseMetricQuery(c *middleware.Call, now time.Time) (q history.Query, err error) {
	p := &c.Query
	for _, value := range p.Values["metric"] {
		for id := range strings.SplitSeq(value, ",") {
			m, _, ok := sample.Find(id)
			if !ok {
				return q, errcode.Errorf(errcode.BadParameters, "unknown metric; omit the metric parameter to list the available metrics")
			}
			q.Metrics = append(q.Metrics, m)
		}
	}
	if len(q.Metrics) > maxMetrics {
		return q, errcode.Errorf(errcode.BadParameters, "metric must name at most %d metrics", maxMetrics)
	}
	q.Key.Queue, q.Key.Group = queryQueue(c, "queue"), queryGroup(c, "group")
	if v := p.Single("queues"); v != "" {
		q.Queues = make(map[domain.QueueID]bool)
		for text := range strings.SplitSeq(v, ",") {
			id, err := c.ParseQueueID(text)
			p.Reject(err)
			q.Queues[id] = true
		}
		if len(q.Queues) > maxQueues {
			p.Reject(errcode.Errorf(errcode.BadParameters, "queues must name at most %d queues", maxQueues))
		}
	}
	q.To = p.UnixMillis("to", now)
	q.From = p.UnixMillis("from", q.To.Add(-time.Hour))
	span := q.To.Sub(q.From)
	if span <= 0 || span > history.CoarseFor {
		p.Reject(errcode.Errorf(errcode.BadParameters, "from must be before to, by at most 72 hours"))
	}
	q.Step = max((span / defaultPoints).Truncate(10*time.Second), 10*time.Second)
	if v := p.Single("step"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 || n > maxStep {
			p.Reject(errcode.Errorf(errcode.BadParameters, "step must be 1 to 86400 seconds (1d)"))
		}
		q.Step = time.Duration(n) * time.Second
	}
	if p.Err == nil && q.Points() > history.MaxPoints {
		p.Reject(errcode.Errorf(errcode.BadParameters, "step is too small: there would be more than %d points", history.MaxPoints))
	}
	return q, p.Err
}
