package project

import (
	"context"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
)

// BatchCheck validates messages that will be stored in a queue together.
type BatchCheck struct {
	s       *Project
	q       *Queue
	pending []string                 // subjects of the batch's validated tagged messages, which are not in the stream yet
	delays  map[string]time.Duration // longest delay per tag set, keyed by subject without the queue prefix
}

// CheckBatch starts the validation of a batch.
func (s *Project) CheckBatch(q *Queue) *BatchCheck { return &BatchCheck{s: s, q: q} }

// CheckMessage returns an error if the queue cannot store the message. It validates a batch of one.
func (s *Project) CheckMessage(ctx context.Context, q *Queue, m dms.Message) error {
	return s.CheckBatch(q).Message(ctx, m)
}

// Message rejects a message that the queue cannot store.
func (b *BatchCheck) Message(ctx context.Context, m dms.Message) error {
	// Whitespace inside a body is stored, but does not count towards the documented size limit.
	if len(m.Payload) > layout.LargestPayload {
		return dms.Errorf(dms.MessageTooBig, "the message has %d bytes including whitespace, more than the limit of %d", len(m.Payload), layout.LargestPayload)
	}
	if err := b.Labels(ctx, m.Labels); err != nil || m.Delay == 0 || len(m.Labels) == 0 {
		return err
	}
	if b.delays == nil {
		b.delays = make(map[string]time.Duration)
	}
	set := strings.TrimPrefix(layout.MessageSubject(b.q.Ref.Queue, m.Labels), subjectPrefix(b.q))
	b.delays[set] = max(b.delays[set], m.Delay)
	return nil
}

// Labels rejects a message's tag set if it would exceed the queue's limit of distinct tag sets. Concurrent batches can
// together exceed the limit.
func (b *BatchCheck) Labels(ctx context.Context, labels []string) error {
	if len(labels) == 0 {
		return nil
	}
	subject := layout.MessageSubject(b.q.Ref.Queue, labels)
	if err := b.s.admitTagSet(ctx, b.q, subject, b.pending); err != nil {
		return err
	}
	b.pending = append(b.pending, subject)
	return nil
}
