package monitor

import (
	"context"

	"dms/tenancy"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Memory is a node's use of its memory budget.
type Memory struct {
	Budget, Live int64 // bytes
	Pressure     bool
	Throttled    int64 // send requests since the node started
}

// Memory exports the use of the memory budget. read must not block.
func (t *Telemetry) Memory(read func() Memory) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	budget := i.gauge("dms.node.memory.budget", "By", "Memory budget of the node.")
	live := i.gauge("dms.node.memory.live", "By", "Live heap and goroutine stacks.")
	pressure := i.gauge("dms.node.memory.pressure", "", "1 while live memory is so close to the budget that the node drops caches and throttles sends.")
	throttled := i.total("dms.node.sends.throttled", "", "Send requests delayed or rejected because this node or a peer was short of memory.")
	return i.register(func(_ context.Context, o metric.Observer) error {
		m := read()
		o.ObserveInt64(budget, m.Budget)
		o.ObserveInt64(live, m.Live)
		o.ObserveInt64(pressure, oneIf(m.Pressure))
		o.ObserveInt64(throttled, m.Throttled)
		return nil
	})
}

// ProjectMemory is how a node's memory is charged to projects.
type ProjectMemory struct {
	Charges      []tenancy.MemoryCharge
	Throttled    []tenancy.ProjectID
	ThrottlesAll bool
}

// ProjectMemory exports the memory of each project. read must not block.
func (t *Telemetry) ProjectMemory(read func() ProjectMemory) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	held := i.gauge("dms.project.memory", "By", "Estimated memory that the project holds on this node, by use.")
	limit := i.gauge("dms.project.memory.limit", "By", "Memory that the project may hold on this node now, by use.")
	throttled := i.gauge("dms.project.memory.throttled", "", "1 while the project's sends are throttled because it holds the most memory of a node under pressure; otherwise absent.")
	all := i.gauge("dms.node.memory.throttling_all", "", "1 while the sends of all projects are throttled, because of this node's memory or a peer's.")
	return i.register(func(_ context.Context, o metric.Observer) error {
		m := read()
		o.ObserveInt64(all, oneIf(m.ThrottlesAll))
		for _, c := range m.Charges {
			attrs := metric.WithAttributes(attribute.String("project", string(c.Project)), attribute.String("use", c.Use.String()))
			if o.ObserveInt64(held, c.Bytes, attrs); c.Use != tenancy.MemoryStorage {
				o.ObserveInt64(limit, c.Limit, attrs)
			}
		}
		for _, project := range m.Throttled {
			o.ObserveInt64(throttled, 1, metric.WithAttributes(attribute.String("project", string(project))))
		}
		return nil
	})
}
