package monitor

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Request is an answered HTTP request.
type Request struct {
	Method   string
	Route    string // pattern of the route, "" when the URL is unknown
	TLS      bool
	Status   int
	Code     string // the service's error code, "" for a success
	Duration time.Duration
	// AWSService, such as "SQS", is set if Action is an action of that service. Both appear only in spans.
	AWSService, Action string
}

// Requests measures HTTP requests as OpenTelemetry's conventions say.
type Requests struct {
	duration metric.Float64Histogram
}

// Requests returns the instrument for HTTP requests.
func (t *Telemetry) Requests() (*Requests, error) {
	duration, err := t.durations("http.server.request.duration", "Duration of HTTP server requests.", requestTimes()...)
	return &Requests{duration: duration}, err
}

// requestTimes are the conventional boundaries, and two more for consumers that wait.
func requestTimes() []float64 {
	return []float64{0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 30, 60}
}

func (t *Telemetry) durations(name, help string, boundaries ...float64) (metric.Float64Histogram, error) {
	h, err := t.provider.Meter("dms/monitor").Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(help),
		metric.WithExplicitBucketBoundaries(boundaries...))
	if err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	return h, nil
}

// Record adds a request. Each attribute has a limited number of values, because each value makes a new
// series.
func (r *Requests) Record(ctx context.Context, q Request) {
	scheme := "http"
	if q.TLS {
		scheme = "https"
	}
	attrs := append(q.attributes(), attribute.String("url.scheme", scheme))
	if q.Status >= 500 {
		attrs = append(attrs, attribute.String("error.type", strconv.Itoa(q.Status)))
	}
	r.duration.Record(ctx, q.Duration.Seconds(), metric.WithAttributes(attrs...))
}

func (q Request) attributes() []attribute.KeyValue {
	attrs := []attribute.KeyValue{
		attribute.String("http.request.method", knownMethod(q.Method)), attribute.Int("http.response.status_code", q.Status),
	}
	if q.Route != "" {
		attrs = append(attrs, attribute.String("http.route", q.Route))
	}
	if q.Code != "" {
		attrs = append(attrs, attribute.String("dms.error.code", q.Code))
	}
	return attrs
}

func knownMethod(m string) string {
	switch m {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE":
		return m
	}
	return "_OTHER"
}
