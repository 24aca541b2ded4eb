package deploy

import (
	"context"
	"errors"
	"time"

	"dms/monitor"
	"dms/monitor/sample"
	"dms/tenancy"
)

// EnvironmentWarnings describes the OTEL_* variables that a node in this environment would ignore. None of them stops a node.
func EnvironmentWarnings() []string { return monitor.CheckEnvironment() }

// dropDeletedSeries keeps the series of deleted queues from accumulating. It reads the stored samples, so it also notices
// deletions through other nodes, and costs one read per project.
func (n *Node) dropDeletedSeries(context.Context) (stop, error) {
	interval := n.config.Monitoring.SampleEvery
	var listAfter time.Time
	latest := func(ctx context.Context, id tenancy.ProjectID) (sample.Frame, bool) {
		empty := sample.Frame{Project: id, At: time.Now()}
		if _, err := n.tenants.registry.Project(id); errors.Is(err, tenancy.ErrNoProject) {
			return empty, true
		}
		f, ok, err := n.history.Last(ctx, id)
		if err != nil || ok && time.Since(f.At) < 2*interval || time.Now().Before(listAfter) {
			return f, ok && err == nil
		}
		// A project without queues gets no samples.
		if queues, err := n.broker.Queues(ctx, id); err == nil && len(queues) == 0 {
			return empty, true
		}
		listAfter = time.Now().Add(6 * interval) // sampling is behind, and listing every project would add to the load
		return f, ok
	}
	wait := n.background.every(2*interval, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, max(2*interval, 5*time.Second))
		defer cancel()
		n.monitor.DropDeletedSeries(interval, func(id tenancy.ProjectID) (sample.Frame, bool) { return latest(ctx, id) })
	})
	return closing(wait), nil
}
