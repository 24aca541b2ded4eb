package monitor

import (
	"context"
	"time"

	"dms/tenancy/base/ratelimit"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// ProjectRequests exports the number of each project's requests to this node.
func (t *Telemetry) ProjectRequests(quotas *ratelimit.Quotas) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	requests := i.total("dms.project.requests", "", "Requests of the project to this node, by result: served, rate_limited (by its rate quotas) or rejected (by another limit).")
	results := [...]string{ratelimit.Served: "served", ratelimit.RateLimited: "rate_limited", ratelimit.Rejected: "rejected"}
	return i.register(func(_ context.Context, o metric.Observer) error {
		for project, totals := range quotas.Totals(time.Now()) {
			for result, n := range totals {
				o.ObserveInt64(requests, n, metric.WithAttributes(attribute.String("project", string(project)), attribute.String("result", results[result])))
			}
		}
		return nil
	})
}
