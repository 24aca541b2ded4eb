package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	metricnoop "go.opentelemetry.io/otel/metric/noop"
	tracenoop "go.opentelemetry.io/otel/trace/noop"
	"go.uber.org/zap"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: collector grpc|http/protobuf ADDRESS")
	}
	if err := run(context.Background(), os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

// host has no extensions.
type host struct{}

func (host) GetExtensions() map[component.ID]component.Component { return nil }

func run(ctx context.Context, protocol, address string) error {
	factory := otlpreceiver.NewFactory()
	config := factory.CreateDefaultConfig().(*otlpreceiver.Config)
	if protocol == "grpc" {
		config.Protocols.GRPC.GetOrInsertDefault().NetAddr.Endpoint = address
	} else {
		config.Protocols.HTTP.GetOrInsertDefault().ServerConfig.NetAddr.Endpoint = address
	}
	settings := receiver.Settings{ID: component.NewID(factory.Type()), TelemetrySettings: component.TelemetrySettings{
		Logger: zap.NewNop(), TracerProvider: tracenoop.NewTracerProvider(), MeterProvider: metricnoop.NewMeterProvider(), Resource: pcommon.NewResource(),
	}}
	toMetrics, metricsErr := consumer.NewMetrics(printMetrics)
	toSpans, spansErr := consumer.NewTraces(printSpans)
	if err := errors.Join(metricsErr, spansErr); err != nil {
		return err
	}
	// Both signals share one receiver.
	_, metricsErr = factory.CreateMetrics(ctx, settings, config, toMetrics)
	r, spansErr := factory.CreateTraces(ctx, settings, config, toSpans)
	if err := errors.Join(metricsErr, spansErr); err != nil {
		return err
	}
	if err := r.Start(ctx, host{}); err != nil {
		return err
	}
	fmt.Println("ready")
	_, err := io.Copy(io.Discard, os.Stdin)
	return errors.Join(err, r.Shutdown(ctx))
}

// printItem prints a span or a value, with its own attributes and those of its resource.
func printItem(name string, value int64, attributes pcommon.Map, resource pcommon.Resource) error {
	item := map[string]string{"name": name, "value": fmt.Sprint(value)}
	for _, m := range []pcommon.Map{resource.Attributes(), attributes} {
		for key, v := range m.All() {
			item[key] = v.AsString()
		}
	}
	return json.NewEncoder(os.Stdout).Encode(item)
}

func printMetrics(_ context.Context, all pmetric.Metrics) (err error) {
	for _, resource := range all.ResourceMetrics().All() {
		for _, scope := range resource.ScopeMetrics().All() {
			for _, m := range scope.Metrics().All() {
				if m.Type() != pmetric.MetricTypeGauge {
					continue
				}
				for _, p := range m.Gauge().DataPoints().All() {
					err = errors.Join(err, printItem(m.Name(), p.IntValue(), p.Attributes(), resource.Resource()))
				}
			}
		}
	}
	return err
}

func printSpans(_ context.Context, all ptrace.Traces) (err error) {
	for _, resource := range all.ResourceSpans().All() {
		for _, scope := range resource.ScopeSpans().All() {
			for _, s := range scope.Spans().All() {
				err = errors.Join(err, printItem(s.Name(), 0, s.Attributes(), resource.Resource()))
			}
		}
	}
	return err
}
