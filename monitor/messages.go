package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/errcode"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/semconv/v1.43.0/messagingconv"
	"go.opentelemetry.io/otel/trace"
)

const system = "dms"

// A MessageMeter measures and traces sends, receives and settlements by OpenTelemetry's conventions, and counts them for the samples.
type MessageMeter struct {
	traffic *sample.Traffic
	tracer  trace.Tracer
	traced  bool
	names   func(domain.GroupRef) (queue, group string)

	duration       messagingconv.ClientOperationDuration
	durationSeries attributeCache[operationSeries]
	sent, consumed *queueSeries
}

// Messages returns the node's MessageMeter. names returns the names of a queue and a group that were just used, or "" if unknown.
func (t *Telemetry) Messages(traffic *sample.Traffic, names func(domain.GroupRef) (queue, group string)) (*MessageMeter, error) {
	meter := t.provider.Meter("dms/monitor")
	m := &MessageMeter{traffic: traffic, tracer: t.tracer(), traced: t.traces.on, names: names, sent: t.sent, consumed: t.consumed}
	var errs [3]error
	m.duration, errs[0] = messagingconv.NewClientOperationDuration(meter, metric.WithExplicitBucketBoundaries(requestTimes()...))
	_, errs[1] = messagingconv.NewClientSentMessagesObservable(meter, metric.WithInt64Callback(m.sent.observe))
	_, errs[2] = messagingconv.NewClientConsumedMessagesObservable(meter, metric.WithInt64Callback(m.consumed.observe))
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	return m, nil
}

// StartSend starts the span of a send, if the node exports traces, and stores its context in the messages.
func (m *MessageMeter) StartSend(ctx context.Context, messages []domain.Message) context.Context {
	if !m.traced {
		return ctx
	}
	ctx, _ = m.tracer.Start(ctx, "send", trace.WithSpanKind(trace.SpanKindProducer)) // RecordSend ends it
	if parent := traceparent(ctx); parent != "" {
		for i := range messages {
			messages[i].Trace = parent
		}
	}
	return ctx
}

// RecordSend records a finished send. It takes the context that StartSend has returned.
func (m *MessageMeter) RecordSend(ctx context.Context, ref domain.QueueRef, req domain.Send, begin time.Time, sent []domain.Sent, err error) {
	var span trace.Span
	if m.traced {
		span = trace.SpanFromContext(ctx)
	}
	stored, bytes := 0, 0
	for i, s := range sent {
		if s.Err == nil && err == nil {
			stored++
			bytes += len(req.Messages[i].Payload)
		}
	}
	m.describe(span, "send", "send", domain.GroupRef{QueueRef: ref}, len(req.Messages))
	m.end(ctx, span, "send", "send", begin, err)
	if stored > 0 {
		m.sent.add(ref, "", stored, time.Now())
	}
	counts := sample.Counts{Bytes: uint64(bytes)}
	if req.Part == 0 {
		counts.Requests = 1
	}
	m.traffic.Add(sample.SeriesKey{Project: ref.Project, Queue: ref.Queue}, counts, begin)
}

// RecordReceive records a finished poll.
func (m *MessageMeter) RecordReceive(ctx context.Context, ref domain.GroupRef, kind domain.Kind, begin time.Time, got []domain.Delivery, err error) {
	n := len(got)
	var span trace.Span
	if m.traced && (n > 0 || err != nil) { // a call that found nothing gets no span
		var links []trace.Link
		for _, d := range got {
			if link, ok := linkTo(d.Trace); ok && d.Trace != "" {
				links = append(links, link)
			}
		}
		_, span = m.tracer.Start(ctx, "receive", trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(begin), trace.WithLinks(links...))
		m.describe(span, "receive", "receive", ref, n)
	}
	m.end(ctx, span, "receive", "receive", begin, err)
	counts := sample.Counts{Polls: 1}
	if n > 0 && kind == domain.Live {
		counts.Delivered = uint64(n)
	}
	if n > 0 {
		m.consumed.add(ref.QueueRef, ref.Group, n, time.Now())
	}
	m.count(ref, counts, begin)
}

// RecordSettlement measures, traces and counts a finished request. Dead letters were counted when they were created.
func (m *MessageMeter) RecordSettlement(ctx context.Context, s domain.Settlement) {
	if s.Forwarded {
		counts := sample.Counts{Delivered: uint64(s.Entries), Settled: uint64(s.Settled), Failed: uint64(s.Failed)}
		m.traffic.Add(sample.SeriesKey{Project: s.Group.Project, Queue: s.Group.Queue, Group: s.Group.Group}, counts, s.Begin)
		return
	}
	var span trace.Span
	if m.traced {
		ctx, span = m.tracer.Start(ctx, "ack", trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(s.Begin))
		m.describe(span, "ack", "settle", s.Group, s.Entries)
	}
	m.end(ctx, span, "ack", "settle", s.Begin, s.Err)
	var counts sample.Counts
	if s.Err == nil && s.Kind == domain.Live {
		counts.Settled, counts.Failed = uint64(s.Settled), uint64(s.Failed)
	}
	m.count(s.Group, counts, s.Begin)
}

// count adds one request to the queue, and the counts to the group.
func (m *MessageMeter) count(ref domain.GroupRef, c sample.Counts, now time.Time) {
	m.traffic.Add(sample.SeriesKey{Project: ref.Project, Queue: ref.Queue}, sample.Counts{Requests: 1}, now)
	m.traffic.Add(sample.SeriesKey{Project: ref.Project, Queue: ref.Queue, Group: ref.Group}, c, now)
}

func (m *MessageMeter) end(ctx context.Context, span trace.Span, name, kind string, begin time.Time, err error) {
	reason := ""
	if err != nil {
		reason = "_OTHER"
		if own, ok := errors.AsType[*errcode.Error](err); ok {
			reason = string(own.Code)
		}
	}
	m.duration.Inst().Record(ctx, time.Since(begin).Seconds(), m.durationSeries.get(operationSeries{name, kind, reason})...)
	if span == nil {
		return
	}
	if err != nil {
		span.SetStatus(codes.Error, reason)
		span.SetAttributes(attribute.String("error.type", reason))
	}
	span.End()
}

// operationSeries selects the series of a call's duration. reason is empty for a success.
type operationSeries struct{ name, kind, reason string }

func (s operationSeries) attributes() []attribute.KeyValue {
	attrs := []attribute.KeyValue{
		attribute.String("messaging.operation.name", s.name), attribute.String("messaging.operation.type", s.kind),
		attribute.String("messaging.system", system),
	}
	if s.reason != "" {
		attrs = append(attrs, attribute.String("error.type", s.reason))
	}
	return attrs
}

// describe names a span, which may be nil, after its queue, or its ID if the name is unknown. It runs after the call has loaded names.
func (m *MessageMeter) describe(span trace.Span, operation, kind string, ref domain.GroupRef, messages int) {
	if span == nil || !span.IsRecording() {
		return
	}
	queue, group := m.names(ref)
	queue, group = cmp.Or(strings.TrimPrefix(queue, domain.TopicPrefix), string(ref.Queue)), cmp.Or(group, string(ref.Group))
	attrs := append(queueAttributes(operation, ref.Project, queue, group), attribute.String("dms.queue.id", string(ref.Queue)),
		attribute.String("messaging.operation.type", kind), attribute.Int("messaging.batch.message_count", messages))
	if ref.Group != "" {
		attrs = append(attrs, attribute.String("dms.group.id", string(ref.Group)))
	}
	span.SetName(operation + " " + queue)
	span.SetAttributes(attrs...)
}

// queueAttributes identify a queue and a group: by ID in metrics, and by name in spans.
func queueAttributes(operation string, project tenancy.ProjectID, queue, group string) []attribute.KeyValue {
	attrs := []attribute.KeyValue{
		attribute.String("messaging.operation.name", operation), attribute.String("messaging.system", system),
		attribute.String("messaging.destination.name", queue), attribute.String("dms.project", string(project)),
	}
	if group != "" {
		attrs = append(attrs, attribute.String("messaging.consumer.group.name", group))
	}
	return attrs
}
