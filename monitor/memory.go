package monitor

import (
	"context"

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
	pressure := i.gauge("dms.node.memory.pressure", "", "1 while live memory is so close to the budget that sends are throttled.")
	throttled := i.total("dms.node.sends.throttled", "", "Send requests delayed or rejected because this node or a peer was short of memory.")
	return i.register(func(_ context.Context, o metric.Observer) error {
		m, flag := read(), int64(0)
		if m.Pressure {
			flag = 1
		}
		o.ObserveInt64(budget, m.Budget)
		o.ObserveInt64(live, m.Live)
		o.ObserveInt64(pressure, flag)
		o.ObserveInt64(throttled, m.Throttled)
		return nil
	})
}
