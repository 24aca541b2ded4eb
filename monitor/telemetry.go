package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"dms/monitor/export"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel/attribute"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/metric"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/trace"
)

const DefaultSeries = 5000 // of one instrument

type Options struct {
	Node    string // service.instance.id
	Version string // service.version
	Series  int    // limit for each instrument; 0 is DefaultSeries
	Log     *slog.Logger
}

// Telemetry is the telemetry of one node. Several nodes can run in one process.
type Telemetry struct {
	registry *prometheus.Registry
	provider *sdkmetric.MeterProvider
	traces   traces
	series   int
	log      *slog.Logger

	sent, consumed *queueSeries
}

// Start creates the exporters. Metrics can always be scraped. Metrics and traces are also pushed if the standard variables
// of OpenTelemetry name a collector. An invalid variable is logged and ignored.
func Start(o Options) (*Telemetry, error) {
	if o.Node == "" || o.Log == nil {
		return nil, errors.New("telemetry: a node name and a logger are required")
	}
	o.Series = cmp.Or(o.Series, DefaultSeries)
	registry := prometheus.NewRegistry()
	if err := errors.Join(
		registry.Register(collectors.NewGoCollector()),
		registry.Register(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})),
	); err != nil {
		return nil, fmt.Errorf("telemetry: register collectors: %w", err)
	}
	exporter, err := otelprom.New(otelprom.WithRegisterer(registry), otelprom.WithoutScopeInfo())
	if err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	own := resource.NewSchemaless(
		attribute.String("service.name", "dms"),
		attribute.String("service.version", o.Version),
		attribute.String("service.instance.id", o.Node),
	)
	settings, log := export.FromEnvironment(), o.Log.With("component", "monitor")
	meters, tracers := settings.Providers(own, log, sdkmetric.WithReader(exporter), sdkmetric.WithCardinalityLimit(o.Series))
	return &Telemetry{
		registry: registry, provider: meters, traces: newTraces(tracers, settings.TraceContext), series: o.Series, log: log,
		sent: newQueueSeries("send", o.Series), consumed: newQueueSeries("receive", o.Series),
	}, nil
}

// CheckEnvironment describes the OTEL_* variables that Start would ignore, wholly or in part.
func CheckEnvironment() (problems []string) {
	for _, p := range export.FromEnvironment().Problems {
		problems = append(problems, p.Variable+": "+p.Reason)
	}
	return problems
}

func (t *Telemetry) MeterProvider() metric.MeterProvider { return t.provider }

// TracerProvider returns the provider of tracers. Spans are dropped unless traces are pushed.
func (t *Telemetry) TracerProvider() trace.TracerProvider { return t.traces.provider }

// Handler serves the metrics in Prometheus' format.
func (t *Telemetry) Handler() http.Handler {
	return promhttp.HandlerFor(t.registry, promhttp.HandlerOpts{ErrorLog: scrapeLog{t.log}})
}

// Stop pushes the remaining data and shuts down the providers. It is no error if the collector does not respond.
func (t *Telemetry) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lastPush)
	defer cancel()
	if err := errors.Join(t.traces.stop(ctx), t.provider.Shutdown(ctx)); err != nil && !errors.Is(err, sdkmetric.ErrReaderShutdown) {
		t.log.LogAttrs(ctx, slog.LevelWarn, "failed to flush telemetry at shutdown", slog.Any("err", err))
	}
	return nil
}

type scrapeLog struct{ log *slog.Logger }

func (l scrapeLog) Println(v ...any) {
	l.log.Warn("failed to collect metrics", "problem", fmt.Sprint(v...))
}
