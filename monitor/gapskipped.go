package monitor

import (
	"context"

	"go.opentelemetry.io/otel/metric"
)

// GapSkipped exports the Unix time at which a replica of this node last skipped a gap. That usually
// happens during a start, before the first scrape, where the increase of a counter would go unseen.
func (t *Telemetry) GapSkipped(last func() int64) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	at := i.gauge("dms.node.gap.skipped.timestamp", "s", "Unix time at which a stalled replica last skipped sequences that no replica held; 0 if none since the node started.")
	return i.register(func(_ context.Context, o metric.Observer) error {
		o.ObserveInt64(at, last())
		return nil
	})
}
