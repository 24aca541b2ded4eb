package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/monitor/leader"
	"dms/monitor/sample"
	"dms/tenancy"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Watched is the part of leader.Watch that is exported.
type Watched interface {
	// Latest returns nil on a node that does not watch.
	Latest() *leader.Latest
	Deliveries() (arrived, failed, givenUp int64)
	LostPasses() int64
}

// instruments creates observable instruments, and keeps their errors.
type instruments struct {
	meter metric.Meter
	all   []metric.Observable
	err   error
}

func (i *instruments) gauge(name, unit, help string) metric.Int64Observable {
	g, err := i.meter.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(help))
	return add[metric.Int64Observable](i, g, err)
}

func (i *instruments) total(name, unit, help string) metric.Int64Observable {
	c, err := i.meter.Int64ObservableCounter(name, metric.WithUnit(unit), metric.WithDescription(help))
	return add[metric.Int64Observable](i, c, err)
}

func add[T metric.Observable](i *instruments, o T, err error) T {
	i.err = errors.Join(i.err, err)
	i.all = append(i.all, o)
	return o
}

func (i *instruments) seconds(name, help string) metric.Float64Observable {
	g, err := i.meter.Float64ObservableGauge(name, metric.WithUnit("s"), metric.WithDescription(help))
	return add[metric.Float64Observable](i, g, err)
}

func (i *instruments) register(f metric.Callback) error {
	if i.err == nil {
		_, i.err = i.meter.RegisterCallback(f, i.all...)
	}
	if i.err != nil {
		return fmt.Errorf("telemetry: %w", i.err)
	}
	return nil
}

// instrumentOf returns the unit of a metric, and its name without the unit, which the exporter adds.
func instrumentOf(m sample.Metric) (name, unit string) {
	name = strings.TrimSuffix(m.Prometheus, "_total")
	switch m.Unit {
	case "bytes":
		name, unit = strings.TrimSuffix(name, "_bytes"), "By"
	case "seconds":
		name, unit = strings.TrimSuffix(name, "_seconds"), "s"
	}
	return strings.Replace(name, "_", ".", 2), unit
}

// Watch exports the metrics of queues, groups, sampling and alarm evaluation, only on the monitoring leader, so none occurs twice. Above
// the series limit, it exports the queues and groups with the most messages. account returns a project's account number.
func (t *Telemetry) Watch(w Watched, account func(tenancy.ProjectID) string) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	stats := make(map[sample.Level][]metric.Int64Observable)
	for _, m := range sample.All() {
		name, unit := instrumentOf(m)
		if m.Kind == sample.Total {
			stats[m.Level] = append(stats[m.Level], i.total(name, unit, m.Help))
		} else {
			stats[m.Level] = append(stats[m.Level], i.gauge(name, unit, m.Help))
		}
	}
	retention := i.gauge("dms.queue.retention", "s", "Retention period of the queue.")
	dropped := i.gauge("dms.series.dropped", "", "Queues and groups not exported because monitoring.series_limit is exceeded.")
	stored := i.gauge("dms.project.stored", "By", "Storage used by the project.")
	quota := i.gauge("dms.project.quota", "By", "Storage quota of the project.")
	queues := i.gauge("dms.project.queues", "", "Number of queues in the project.")
	maxQueues := i.gauge("dms.project.queues.limit", "", "Queue quota of the project.")
	projectInfo := i.gauge("dms.project.info", "", "Always 1. The labels have the project's name and account number.")
	groupInfo := i.gauge("dms.group.info", "", `Always 1. The label name is PROJECT/QUEUE/GROUP with names instead of IDs, such as "shop/topic:events/to billing".`)
	firing := i.gauge("dms.alarm.firing", "", "Queues and groups with a firing alarm.")
	watching := i.gauge("dms.monitor.watching", "", "1 on the monitoring leader, which samples metrics and evaluates alarms; 0 on other nodes.")
	missing := i.gauge("dms.monitor.nodes.missing", "", "Nodes that did not respond during the latest sample.")
	took := i.seconds("dms.monitor.pass.duration", "Duration of the latest sample.")
	at := i.seconds("dms.monitor.pass.timestamp", "Unix time of the latest sample.")
	lost := i.total("dms.monitor.passes.lost", "", "Samples that could not be fully collected or stored.")
	notices := i.total("dms.alarm.notifications", "", "Alarm notification attempts, by result.")
	result := func(s string) metric.MeasurementOption { return metric.WithAttributes(attribute.String("result", s)) }
	return i.register(func(_ context.Context, o metric.Observer) error {
		arrived, failed, given := w.Deliveries()
		o.ObserveInt64(notices, arrived, result("delivered"))
		o.ObserveInt64(notices, failed, result("failed"))
		o.ObserveInt64(notices, given, result("given_up"))
		o.ObserveInt64(lost, w.LostPasses())
		latest := w.Latest()
		if latest == nil {
			o.ObserveInt64(watching, 0)
			return nil
		}
		o.ObserveInt64(watching, 1)
		o.ObserveInt64(missing, int64(latest.Missing))
		o.ObserveFloat64(took, latest.Took.Seconds())
		o.ObserveFloat64(at, float64(latest.At.UnixMilli())/1000)
		kept := make(map[domain.QueueID]time.Duration)
		names := make(map[sample.SeriesKey]string)
		for _, p := range latest.Projects {
			o.ObserveInt64(projectInfo, 1, metric.WithAttributes(
				attribute.String("project", string(p.ID)), attribute.String("name", p.Label()), attribute.String("account", account(p.ID))))
			if p.Err != nil {
				continue
			}
			count := 0 // without topics, which have their own limit
			for _, q := range p.Queues {
				kept[q.Ref.Queue] = q.Retention
				for _, g := range q.Groups {
					names[sample.SeriesKey{Project: p.ID, Queue: q.Ref.Queue, Group: g.ID}] = p.Label() + "/" + q.Name + "/" + g.Label()
				}
				if !q.Missing && !(domain.NewQueue{Name: q.Name}).IsTopic() {
					count++
				}
			}
			attrs := metric.WithAttributes(attribute.String("project", string(p.ID)))
			o.ObserveInt64(stored, p.Used, attrs)
			o.ObserveInt64(quota, p.Limits.StoredBytes, attrs)
			o.ObserveInt64(queues, int64(count), attrs)
			o.ObserveInt64(maxQueues, int64(p.Limits.Queues), attrs)
		}
		for _, f := range latest.Firing {
			o.ObserveInt64(firing, int64(f.Targets), metric.WithAttributes(attribute.String("project", f.Project), attribute.String("severity", f.Severity)))
		}
		for _, level := range []sample.Level{sample.Queue, sample.Group} {
			rows, left := largest(latest.Frames, level, t.series)
			o.ObserveInt64(dropped, int64(left), metric.WithAttributes(attribute.String("level", string(level))))
			for _, r := range rows {
				attrs := metric.WithAttributeSet(r.attributes())
				if d := kept[r.Queue]; level == sample.Queue && d > 0 {
					o.ObserveInt64(retention, int64(d.Seconds()), attrs)
				}
				if level == sample.Group {
					name := names[sample.SeriesKey{Project: tenancy.ProjectID(r.project), Queue: r.Queue, Group: r.Group}]
					o.ObserveInt64(groupInfo, 1, attrs, metric.WithAttributes(attribute.String("name", name)))
				}
				for place, instrument := range stats[level] {
					if v, ok := r.Value(place); ok {
						o.ObserveInt64(instrument, v, attrs)
					}
				}
			}
		}
		return nil
	})
}

type projectRow struct {
	sample.Row
	project string
}

func (p projectRow) attributes() attribute.Set {
	attrs := []attribute.KeyValue{
		attribute.String("project", p.project), attribute.String("queue_id", string(p.Queue)), attribute.String("queue", p.QueueName),
	}
	if p.Group != "" {
		attrs = append(attrs, attribute.String("group_id", string(p.Group)), attribute.String("group", p.GroupName))
	}
	return attribute.NewSet(attrs...)
}

// largest returns the rows of a level with the most messages, and how many it leaves out.
func largest(frames []sample.Frame, level sample.Level, limit int) (rows []projectRow, left int) {
	for _, f := range frames {
		for _, r := range f.Rows {
			if r.Level() == level {
				rows = append(rows, projectRow{r, string(f.Project)})
			}
		}
	}
	// The SDK has the same limit, and uses the last series for everything beyond it.
	if limit = max(limit-1, 1); len(rows) <= limit {
		return rows, 0
	}
	slices.SortFunc(rows, func(a, b projectRow) int {
		x, _ := a.Value(0) // the number of messages of either level
		y, _ := b.Value(0)
		return cmp.Or(cmp.Compare(y, x), cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Group, b.Group))
	})
	return rows[:limit], len(rows) - limit
}
