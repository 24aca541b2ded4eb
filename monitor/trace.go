package monitor

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
)

const lastPush = 3 * time.Second // that a stopping node waits for its collector

type traces struct {
	provider trace.TracerProvider
	on       bool
	stop     func(context.Context) error
	// continues is set if a request continues the trace in its headers.
	continues bool
}

// newTraces takes nil if traces are not pushed.
func newTraces(p *sdktrace.TracerProvider, continues bool) traces {
	if p == nil {
		return traces{provider: noop.NewTracerProvider(), stop: func(context.Context) error { return nil }}
	}
	return traces{provider: p, on: true, stop: p.Shutdown, continues: continues}
}

func (t *Telemetry) tracer() trace.Tracer { return t.traces.provider.Tracer("dms") }

// Trace puts each request into a span, which continues the trace that the request names. End adds the attributes.
func (t *Telemetry) Trace(next http.Handler) http.Handler {
	if !t.traces.on {
		return next
	}
	tracer := t.tracer()
	from := propagation.TraceContext{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		if t.traces.continues {
			ctx = from.Extract(ctx, propagation.HeaderCarrier(r.Header))
		}
		ctx, span := tracer.Start(ctx, knownMethod(r.Method), trace.WithSpanKind(trace.SpanKindServer))
		defer span.End()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// End adds the request's attributes to its span.
func (q Request) End(ctx context.Context) {
	span := trace.SpanFromContext(ctx)
	if !span.IsRecording() {
		return
	}
	span.SetAttributes(q.attributes()...)
	if q.AWSService != "" {
		span.SetName(q.AWSService + "." + q.Action)
		span.SetAttributes(attribute.String("rpc.system", "aws-api"), attribute.String("rpc.service", q.AWSService), attribute.String("rpc.method", q.Action))
	} else if q.Route != "" {
		span.SetName(knownMethod(q.Method) + " " + q.Route)
	}
	if q.Status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, q.Code)
	}
}

// traceparent returns the span in the form that is stored with a message, or "" if the span is not sampled.
func traceparent(ctx context.Context) string {
	c := trace.SpanContextFromContext(ctx)
	if !c.IsValid() || !c.IsSampled() {
		return ""
	}
	return "00-" + c.TraceID().String() + "-" + c.SpanID().String() + "-" + c.TraceFlags().String()
}

// linkTo returns a link to the span in which a message was sent.
func linkTo(parent string) (trace.Link, bool) {
	carrier := propagation.MapCarrier{"traceparent": parent}
	c := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(context.Background(), carrier))
	return trace.Link{SpanContext: c}, c.IsValid()
}

// TraceLog adds the ids of the trace and the span to log lines, so that a line and its trace can be found.
func TraceLog(h slog.Handler) slog.Handler { return traceLog{h} }

type traceLog struct{ slog.Handler }

func (l traceLog) Handle(ctx context.Context, r slog.Record) error {
	if c := trace.SpanContextFromContext(ctx); c.IsValid() {
		r = r.Clone()
		r.AddAttrs(slog.String("trace_id", c.TraceID().String()), slog.String("span_id", c.SpanID().String()))
	}
	return l.Handler.Handle(ctx, r)
}

func (l traceLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return traceLog{l.Handler.WithAttrs(attrs)}
}

func (l traceLog) WithGroup(name string) slog.Handler { return traceLog{l.Handler.WithGroup(name)} }
