package store

import (
	"context"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
)

type BatchCheck struct {
	s       *Project
	q       *Queue
	pending []string                 // subjects of the tagged messages that have passed validation but are not stored yet
	delays  map[string]time.Duration // longest delivery delay for each combination of tags, keyed by the tag part of the subject
}

func (s *Project) CheckBatch(q *Queue) *BatchCheck { return &BatchCheck{s: s, q: q} }

// Message admits m as the next message of the batch, unless it is too large or the queue would have too many tag sets.
func (b *BatchCheck) Message(ctx context.Context, m domain.Message) error {
	// Whitespace inside a body is stored, but does not count towards the documented size limit.
	if len(m.Payload) > schema.LargestPayload {
		return errcode.Errorf(errcode.MessageTooBig, "the message has %d bytes including whitespace, more than the limit of %d", len(m.Payload), schema.LargestPayload)
	}
	if err := b.MessageTags(ctx, m.MessageTags); err != nil || m.Delay == 0 || len(m.MessageTags) == 0 {
		return err
	}
	if b.delays == nil {
		b.delays = make(map[string]time.Duration)
	}
	set := strings.TrimPrefix(schema.MessageSubject(b.q.Ref.Queue, m.MessageTags), subjectPrefix(b.q))
	b.delays[set] = max(b.delays[set], m.Delay)
	return nil
}

// MessageTags fails if these tags would exceed the queue's limit on tag sets. Concurrent batches can together exceed it.
func (b *BatchCheck) MessageTags(ctx context.Context, tags []string) error {
	if len(tags) == 0 {
		return nil
	}
	subject := schema.MessageSubject(b.q.Ref.Queue, tags)
	if err := b.s.Tags.admitTagSet(ctx, b.q, subject, b.pending); err != nil {
		return err
	}
	b.pending = append(b.pending, subject)
	return nil
}
