package monitor

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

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

// Requests measures HTTP requests according to OpenTelemetry's conventions.
type Requests struct {
	duration metric.Float64Histogram
	series   *attributeCache[requestSeries]
}

// Requests returns the instrument for HTTP requests.
func (t *Telemetry) Requests() (*Requests, error) {
	duration, err := t.durations("http.server.request.duration", "Duration of HTTP server requests.", requestTimes()...)
	return &Requests{duration: duration, series: new(attributeCache[requestSeries])}, err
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

// Record adds a request. Each attribute has a limited number of values, because each value creates a new series.
func (r *Requests) Record(ctx context.Context, q Request) {
	series := requestSeries{method: knownMethod(q.Method), route: q.Route, code: q.Code, status: q.Status, tls: q.TLS}
	r.duration.Record(ctx, q.Duration.Seconds(), r.series.get(series)...)
}

type requestSeries struct {
	method, route, code string
	status              int
	tls                 bool
}

func (s requestSeries) attributes() []attribute.KeyValue {
	scheme := "http"
	if s.tls {
		scheme = "https"
	}
	q := Request{Method: s.method, Route: s.route, Status: s.status, Code: s.code}
	attrs := append(q.attributes(), attribute.String("url.scheme", scheme))
	if s.status >= 500 {
		attrs = append(attrs, attribute.String("error.type", strconv.Itoa(s.status)))
	}
	return attrs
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

// knownMethod returns a constant, because m may share its memory with the whole request line.
func knownMethod(m string) string {
	for _, known := range [...]string{"POST", "GET", "HEAD", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE"} {
		if m == known {
			return known
		}
	}
	return "_OTHER"
}

// maxCachedAttributes limits an attributeCache to about 1 MiB.
const maxCachedAttributes = 1024

// attributeCache keeps the attribute sets of a histogram, because building one costs more than recording a value. Keys must
// contain only the service's own constants, never text from a request. The zero value is empty.
type attributeCache[K interface {
	comparable
	attributes() []attribute.KeyValue
}] struct {
	mu      sync.RWMutex
	options map[K][]metric.RecordOption
}

// get returns the options that record a value under the attributes of key.
func (c *attributeCache[K]) get(key K) []metric.RecordOption {
	c.mu.RLock()
	options, ok := c.options[key]
	c.mu.RUnlock()
	if ok {
		return options
	}
	options = []metric.RecordOption{metric.WithAttributeSet(attribute.NewSet(key.attributes()...))}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.options == nil || len(c.options) >= maxCachedAttributes { // frequent keys return with their next request
		c.options = make(map[K][]metric.RecordOption)
	}
	c.options[key] = options
	return options
}
