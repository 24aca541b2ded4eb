package monitor

import (
	"context"
	"time"

	"dms/tenancy"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// BackupAges exports the age of each project's last backup. read must return quickly.
func (t *Telemetry) BackupAges(read func(context.Context) map[tenancy.ProjectID]time.Duration) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	age := i.seconds("dms.project.backup.age", "Time since the start of the project's last stored backup; absent if it has none. Every node exports it.")
	return i.register(func(ctx context.Context, o metric.Observer) error {
		for id, d := range read(ctx) {
			o.ObserveFloat64(age, d.Seconds(), metric.WithAttributes(attribute.String("project", string(id))))
		}
		return nil
	})
}
