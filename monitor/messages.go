package monitor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dms/mapping/dms"
	"dms/monitor/sample"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/semconv/v1.43.0/messagingconv"
	"go.opentelemetry.io/otel/trace"
)

// Messages are the calls of the API that move messages.
type Messages interface {
	Send(context.Context, dms.QueueRef, dms.Send) ([]dms.Sent, error)
	Receive(context.Context, dms.GroupRef, dms.Receive) (dms.Batch, error)
	Acknowledge(context.Context, dms.GroupRef, dms.Kind, []dms.Ack) (settled int, err error)
	AcknowledgeEach(context.Context, dms.GroupRef, dms.Kind, []dms.Ack) (refused []error, err error)
}

// settlementSource is Messages that report their own settlements, including those that do not pass through this interface.
type settlementSource interface {
	ObserveSettlements(func(context.Context, dms.Settlement))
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

	duration messagingconv.ClientOperationDuration
	sent     messagingconv.ClientSentMessages
	consumed messagingconv.ClientConsumedMessages
}

// Measure returns Messages that measure and trace each call as OpenTelemetry's conventions say, and
// count it for the samples.
func (t *Telemetry) Measure(next Messages, traffic *sample.Traffic) (Messages, error) {
	meter := t.provider.Meter("dms/monitor")
	m := &metered{next: next, traffic: traffic, tracer: t.tracer(), traced: t.traces.on}
	var errs [3]error
	m.duration, errs[0] = messagingconv.NewClientOperationDuration(meter, metric.WithExplicitBucketBoundaries(requestTimes()...))
	m.sent, errs[1] = messagingconv.NewClientSentMessages(meter)
	m.consumed, errs[2] = messagingconv.NewClientConsumedMessages(meter)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	if source, ok := next.(settlementSource); ok {
		m.observed = true
		source.ObserveSettlements(m.recordSettlement)
	}
	return m, nil
}

func (m *metered) Send(ctx context.Context, ref dms.QueueRef, req dms.Send) ([]dms.Sent, error) {
	begin := time.Now()
	var span trace.Span
	if m.traced {
		ctx, span = m.tracer.Start(ctx, "send "+string(ref.Queue), trace.WithSpanKind(trace.SpanKindProducer),
			trace.WithAttributes(spanAttributes("send", "send", ref, "", len(req.Messages))...))
		if parent := traceparent(ctx); parent != "" {
			messages := make([]dms.Message, len(req.Messages)) // those of the caller must not change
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
	m.end(ctx, span, "send", "send", begin, err)
	if stored > 0 {
		m.sent.Inst().Add(ctx, int64(stored), metric.WithAttributeSet(attribute.NewSet(queueAttributes("send", ref, "")...)))
	}
	m.traffic.Add(sample.Place{Project: ref.Project, Queue: ref.Queue}, sample.Counts{Requests: 1, Bytes: uint64(bytes)}, begin)
	return sent, err
}

func (m *metered) Receive(ctx context.Context, ref dms.GroupRef, req dms.Receive) (dms.Batch, error) {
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
		_, span = m.tracer.Start(ctx, "receive "+string(ref.Queue), trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(begin),
			trace.WithLinks(links...), trace.WithAttributes(spanAttributes("receive", "receive", ref.QueueRef, ref.Group, n)...))
	}
	m.end(ctx, span, "receive", "receive", begin, err)
	counts := sample.Counts{Polls: 1}
	if n > 0 && req.Kind == dms.Live {
		counts.Delivered = uint64(n)
	}
	if n > 0 {
		m.consumed.Inst().Add(ctx, int64(n), metric.WithAttributeSet(attribute.NewSet(queueAttributes("receive", ref.QueueRef, ref.Group)...)))
	}
	m.count(ref, counts, begin)
	return batch, err
}

func (m *metered) Acknowledge(ctx context.Context, ref dms.GroupRef, kind dms.Kind, acks []dms.Ack) (int, error) {
	s := dms.Settlement{Group: ref, Kind: kind, Begin: time.Now()}
	settled, err := m.next.Acknowledge(ctx, ref, kind, acks)
	if !m.observed {
		s.CountPrefix(acks, settled, err)
		m.recordSettlement(ctx, s)
	}
	return settled, err
}

func (m *metered) AcknowledgeEach(ctx context.Context, ref dms.GroupRef, kind dms.Kind, acks []dms.Ack) ([]error, error) {
	s := dms.Settlement{Group: ref, Kind: kind, Begin: time.Now()}
	rejected, err := m.next.AcknowledgeEach(ctx, ref, kind, acks)
	if !m.observed {
		s.CountEach(acks, rejected, err)
		m.recordSettlement(ctx, s)
	}
	return rejected, err
}

// recordSettlement measures, traces and counts a finished request. Dead letters were counted when they were created.
func (m *metered) recordSettlement(ctx context.Context, s dms.Settlement) {
	if s.Forwarded {
		counts := sample.Counts{Delivered: uint64(s.Entries), Settled: uint64(s.Settled), Failed: uint64(s.Failed)}
		m.traffic.Add(sample.Place{Project: s.Group.Project, Queue: s.Group.Queue, Group: s.Group.Group}, counts, s.Begin)
		return
	}
	var span trace.Span
	if m.traced {
		ctx, span = m.tracer.Start(ctx, "ack "+string(s.Group.Queue), trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(s.Begin),
			trace.WithAttributes(spanAttributes("ack", "settle", s.Group.QueueRef, s.Group.Group, s.Entries)...))
	}
	m.end(ctx, span, "ack", "settle", s.Begin, s.Err)
	var counts sample.Counts
	if s.Err == nil && s.Kind == dms.Live {
		counts.Settled, counts.Failed = uint64(s.Settled), uint64(s.Failed)
	}
	m.count(s.Group, counts, s.Begin)
}

// count adds one request to the queue, and the counts to the group.
func (m *metered) count(ref dms.GroupRef, c sample.Counts, now time.Time) {
	m.traffic.Add(sample.Place{Project: ref.Project, Queue: ref.Queue}, sample.Counts{Requests: 1}, now)
	m.traffic.Add(sample.Place{Project: ref.Project, Queue: ref.Queue, Group: ref.Group}, c, now)
}

// end measures a call, and ends its span if it has one.
func (m *metered) end(ctx context.Context, span trace.Span, name, kind string, begin time.Time, err error) {
	attrs := []attribute.KeyValue{
		attribute.String("messaging.operation.name", name), attribute.String("messaging.operation.type", kind),
		attribute.String("messaging.system", system),
	}
	reason := ""
	if err != nil {
		reason = "_OTHER"
		if own, ok := errors.AsType[*dms.Error](err); ok {
			reason = string(own.Code)
		}
		attrs = append(attrs, attribute.String("error.type", reason))
	}
	m.duration.Inst().Record(ctx, time.Since(begin).Seconds(), metric.WithAttributeSet(attribute.NewSet(attrs...)))
	if span == nil {
		return
	}
	if err != nil {
		span.SetStatus(codes.Error, reason)
		span.SetAttributes(attribute.String("error.type", reason))
	}
	span.End()
}

// queueAttributes name a queue and a group. The number of their values is not limited here: beyond the
// limit of series, the SDK counts all together.
func queueAttributes(name string, ref dms.QueueRef, group dms.GroupID) []attribute.KeyValue {
	attrs := []attribute.KeyValue{
		attribute.String("messaging.operation.name", name), attribute.String("messaging.system", system),
		attribute.String("messaging.destination.name", string(ref.Queue)), attribute.String("dms.project", string(ref.Project)),
	}
	if group != "" {
		attrs = append(attrs, attribute.String("messaging.consumer.group.name", string(group)))
	}
	return attrs
}

func spanAttributes(name, kind string, ref dms.QueueRef, group dms.GroupID, n int) []attribute.KeyValue {
	return append(queueAttributes(name, ref, group),
		attribute.String("messaging.operation.type", kind), attribute.Int("messaging.batch.message_count", n))
}
