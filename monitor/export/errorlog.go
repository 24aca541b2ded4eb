package export

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr/funcr"
	"go.opentelemetry.io/otel"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

const (
	logEvery = time.Minute
	// maxErrorBytes limits an error's text, which can contain the collector's whole response.
	maxErrorBytes = 500
)

// errorLog logs at most one error per logEvery, with the number of errors that it has skipped.
type errorLog struct {
	log     *slog.Logger
	message string

	mu         sync.Mutex
	next       time.Time
	suppressed int
}

// Handle implements otel.ErrorHandler. It ignores nil.
func (l *errorLog) Handle(err error) {
	if err == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Before(l.next) {
		l.suppressed++
		return
	}
	text := err.Error()
	if len(text) > maxErrorBytes {
		text = strings.ToValidUTF8(text[:maxErrorBytes], "") + "…"
	}
	l.log.Warn(l.message, "err", text, "suppressed", l.suppressed)
	l.next, l.suppressed = now.Add(logEvery), 0
}

// logSDKErrors takes the errors that the SDK would print to standard error. Its hooks are global, so the node that starts
// last in a process gets them all. The exporters' errors do not take this path.
func logSDKErrors(log *slog.Logger) {
	l := &errorLog{log: log, message: "error in the OpenTelemetry SDK"}
	otel.SetErrorHandler(l)
	otel.SetLogger(funcr.New(func(_, text string) { l.Handle(errors.New(text)) }, funcr.Options{}))
}

// loggedMetrics logs the failures of an exporter, and hides them from the SDK.
type loggedMetrics struct {
	sdkmetric.Exporter
	failures *errorLog
}

func (e loggedMetrics) Export(ctx context.Context, data *metricdata.ResourceMetrics) error {
	e.failures.Handle(e.Exporter.Export(ctx, data))
	return nil
}

// loggedSpans is loggedMetrics for spans.
type loggedSpans struct {
	sdktrace.SpanExporter
	failures *errorLog
}

func (e loggedSpans) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	e.failures.Handle(e.SpanExporter.ExportSpans(ctx, spans))
	return nil
}
