package maintenance

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"dms/deploy/node/task"
	"dms/mapping"
	"dms/monitor"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/panics"
	"dms/tenancy/registry"
)

// SeriesCleaner keeps the series of deleted queues from accumulating. It reads the stored samples, so it also notices
// deletions through other nodes, and costs one read per project.
type SeriesCleaner struct {
	Telemetry *monitor.Telemetry
	History   *history.History
	Projects  *registry.Registry
	Broker    *mapping.Broker
	Log       *slog.Logger
}

// Start runs the cleaner until the node stops. interval is the time between samples.
func (c SeriesCleaner) Start(tasks *task.Group, interval time.Duration) (wait func()) {
	var failed panics.Backoff
	var listAfter time.Time
	latest := func(ctx context.Context, id tenancy.ProjectID) (sample.Frame, bool) {
		empty := sample.Frame{Project: id, At: time.Now()}
		if _, err := c.Projects.Project(id); errors.Is(err, tenancy.ErrNoProject) {
			return empty, true
		}
		f, ok, err := c.History.Last(ctx, id)
		if err != nil || ok && time.Since(f.At) < 2*interval || time.Now().Before(listAfter) {
			return f, ok && err == nil
		}
		// A project without queues gets no samples.
		if queues, err := c.Broker.Queues(ctx, id); err == nil && len(queues) == 0 {
			return empty, true
		}
		listAfter = time.Now().Add(6 * interval) // sampling is behind, and listing every project would add to the load
		return f, ok
	}
	return tasks.Every(2*interval, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, max(2*interval, 5*time.Second))
		defer cancel()
		c.Telemetry.DropDeletedSeries(interval, func(id tenancy.ProjectID) (f sample.Frame, ok bool) {
			_ = failed.Do(c.Log, "series scan", string(id), func() error { f, ok = latest(ctx, id); return nil }, "project", string(id))
			return f, ok
		})
	})
}
