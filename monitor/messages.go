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

// Messages are the calls of the API that move messages.
type Messages interface {
	Send(context.Context, domain.QueueRef, domain.Send) ([]domain.Sent, error)
	Receive(context.Context, domain.GroupRef, domain.Receive) (domain.Batch, error)
	Acknowledge(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (settled int, err error)
	AcknowledgeEach(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (rejected []error, err error)
}

// settlementSource is Messages that report their own settlements, including those that do not pass through this interface.
type settlementSource interface {
	ObserveSettlements(func(context.Context, domain.Settlement))
}

// nameSource is Messages that know the names of the queues and groups that they have just served. An unknown name is empty.
type nameSource interface {
	CachedNames(domain.GroupRef) (queue, group string)
}

const system = "dms"

// metered measures the calls of Messages, and puts them into spans.
type metered struct {
	next    Messages
	traffic *sample.Traffic
	tracer  trace.Tracer
	traced  bool
	// observed is set if next is a settlementSource.
	observed bool
	names    nameSource // may be nil

	duration       messagingconv.ClientOperationDuration
	durationSeries attributeCache[operationSeries]
	sent, consumed *queueSeries
}

// Measure returns Messages that measure and trace each call according to OpenTelemetry's conventions, and
// count it for the samples.
func (t *Telemetry) Measure(next Messages, traffic *sample.Traffic) (Messages, error) {
	meter := t.provider.Meter("dms/monitor")
	m := &metered{next: next, traffic: traffic, tracer: t.tracer(), traced: t.traces.on, sent: t.sent, consumed: t.consumed}
	m.names, _ = next.(nameSource)
	var errs [3]error
	m.duration, errs[0] = messagingconv.NewClientOperationDuration(meter, metric.WithExplicitBucketBoundaries(requestTimes()...))
	_, errs[1] = messagingconv.NewClientSentMessagesObservable(meter, metric.WithInt64Callback(m.sent.observe))
	_, errs[2] = messagingconv.NewClientConsumedMessagesObservable(meter, metric.WithInt64Callback(m.consumed.observe))
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	if source, ok := next.(settlementSource); ok {
		m.observed = true
		source.ObserveSettlements(m.recordSettlement)
	}
	return m, nil
}

func (m *metered) Send(ctx context.Context, ref domain.QueueRef, req domain.Send) ([]domain.Sent, error) {
	begin := time.Now()
	var span trace.Span
	if m.traced {
		ctx, span = m.tracer.Start(ctx, "send", trace.WithSpanKind(trace.SpanKindProducer))
		if parent := traceparent(ctx); parent != "" {
			messages := make([]domain.Message, len(req.Messages)) // those of the caller must not change
			for i, msg := range req.Messages {
				msg.Trace = parent
				messages[i] = msg
			}
			req.Messages = messages
		}
	}
	sent, err := m.next.Send(ctx, ref, req)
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
	return sent, err
}

func (m *metered) Receive(ctx context.Context, ref domain.GroupRef, req domain.Receive) (domain.Batch, error) {
	begin := time.Now()
	batch, err := m.next.Receive(ctx, ref, req)
	n := len(batch.Deliveries)
	var span trace.Span
	if m.traced && (n > 0 || err != nil) { // a call that found nothing gets no span
		var links []trace.Link
		for _, d := range batch.Deliveries {
			if link, ok := linkTo(d.Trace); ok && d.Trace != "" {
				links = append(links, link)
			}
		}
		_, span = m.tracer.Start(ctx, "receive", trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(begin), trace.WithLinks(links...))
		m.describe(span, "receive", "receive", ref, n)
	}
	m.end(ctx, span, "receive", "receive", begin, err)
	counts := sample.Counts{Polls: 1}
	if n > 0 && req.Kind == domain.Live {
		counts.Delivered = uint64(n)
	}
	if n > 0 {
		m.consumed.add(ref.QueueRef, ref.Group, n, time.Now())
	}
	m.count(ref, counts, begin)
	return batch, err
}

func (m *metered) Acknowledge(ctx context.Context, ref domain.GroupRef, kind domain.Kind, acks []domain.Ack) (int, error) {
	s := domain.Settlement{Group: ref, Kind: kind, Begin: time.Now()}
	settled, err := m.next.Acknowledge(ctx, ref, kind, acks)
	if !m.observed {
		s.CountPrefix(acks, settled, err)
		m.recordSettlement(ctx, s)
	}
	return settled, err
}

func (m *metered) AcknowledgeEach(ctx context.Context, ref domain.GroupRef, kind domain.Kind, acks []domain.Ack) ([]error, error) {
	s := domain.Settlement{Group: ref, Kind: kind, Begin: time.Now()}
	rejected, err := m.next.AcknowledgeEach(ctx, ref, kind, acks)
	if !m.observed {
		s.CountEach(acks, rejected, err)
		m.recordSettlement(ctx, s)
	}
	return rejected, err
}

// recordSettlement measures, traces and counts a finished request. Dead letters were counted when they were created.
func (m *metered) recordSettlement(ctx context.Context, s domain.Settlement) {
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
func (m *metered) count(ref domain.GroupRef, c sample.Counts, now time.Time) {
	m.traffic.Add(sample.SeriesKey{Project: ref.Project, Queue: ref.Queue}, sample.Counts{Requests: 1}, now)
	m.traffic.Add(sample.SeriesKey{Project: ref.Project, Queue: ref.Queue, Group: ref.Group}, c, now)
}

// end measures a call, and ends its span if it has one.
func (m *metered) end(ctx context.Context, span trace.Span, name, kind string, begin time.Time, err error) {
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

// describe names a span, which may be nil, after its queue. It runs after the call, which loads the names. An ID stands in for
// a name that is not known, such as that of a queue that does not exist.
func (m *metered) describe(span trace.Span, operation, kind string, ref domain.GroupRef, messages int) {
	if span == nil || !span.IsRecording() {
		return
	}
	var queue, group string
	if m.names != nil {
		queue, group = m.names.CachedNames(ref)
	}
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
