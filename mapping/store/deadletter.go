package store

import (
	"context"
	"fmt"
	"maps"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// StoreDeadLetterIn moves the failed message f to the dead-letter queue target. It falls back to the group's own dead letters if target no
// longer exists or has reached its limit on tag sets.
func (s *Project) StoreDeadLetterIn(ctx context.Context, target domain.QueueID, l schema.DeadLetter, f jsclient.Message) error {
	done, err := s.Streams.Use(ctx, target)
	if err == nil {
		defer done()
		err = s.checkDeadLetterTags(ctx, target, l.Tags(f))
	}
	if err == nil {
		m, id := l.InQueue(target, f)
		s.Streams.expectCurrentStream(target, m)
		err = s.publishDeadLetter(ctx, m, id)
	}
	if Has(err, errcode.BadMessageTag) || err != nil && Has(s.Streams.CheckExists(ctx, target), errcode.QueueNotFound) {
		return s.StoreDeadLetter(ctx, l)
	}
	if err != nil {
		return fmt.Errorf("move message %d of group %s to queue %s: %w", l.Seq, l.At.Group, target, err)
	}
	return nil
}

func (s *Project) checkDeadLetterTags(ctx context.Context, target domain.QueueID, tags []string) error {
	if len(tags) == 0 {
		return nil
	}
	q, err := s.Queue(ctx, target)
	if err != nil {
		return err
	}
	return s.CheckBatch(q).MessageTags(ctx, tags)
}

// StoreDeadLetter stores a message among its group's dead letters. It is idempotent, because the subject takes only one message. The caller
// must settle the original only after it succeeds.
func (s *Project) StoreDeadLetter(ctx context.Context, l schema.DeadLetter) error {
	if err := s.PrepareDeadLetters(ctx, l.Retention); err != nil {
		return err
	}
	m, id := l.Message()
	err := s.publishDeadLetter(ctx, m, id)
	if jsclient.WrongSequence(err) {
		return nil // the dead letter is already stored
	}
	if err != nil {
		return fmt.Errorf("dead-letter message %d of group %s: %w", l.Seq, l.At.Group, err)
	}
	return nil
}

func (s *Project) publishDeadLetter(ctx context.Context, m *nats.Msg, id string) error {
	settle, err := s.Quota.ReserveDeadLetter(ctx, int64(len(m.Data))+RecordOverhead)
	if err != nil {
		return err
	}
	defer settle()
	_, err = s.Account.Publish(ctx, m, id)
	return err
}

// DeadQueueOf returns the queue that the redrive policy names, or "" if the group stores its own dead letters, as all but the SQS group do.
func (s *Project) DeadQueueOf(ctx context.Context, q *Queue, group domain.GroupID) (domain.QueueID, error) {
	r, err := s.RecordOf(ctx, q)
	if err != nil {
		return "", err
	}
	source := q.Settings(r)
	bound := source.DeadQueueID()
	if bound == "" {
		return "", nil
	}
	g, err := s.Group(ctx, q, group)
	if err != nil && !Has(err, errcode.GroupNotFound) {
		return "", err
	}
	if !g.SQS {
		return "", nil
	}
	if _, err := s.Streams.PresentInfo(ctx, bound); !Has(ToError(err), errcode.QueueNotFound) {
		return bound, err
	}
	target, err := s.rebindDeadQueue(ctx, q, source)
	if Has(err, errcode.QueueNotFound) {
		return "", nil
	}
	return target, err
}

// rebindDeadQueue replaces the deleted dead-letter queue in q's record by a new queue of that name, and returns its ID, or "" if none
// qualifies. source has the current settings of q.
func (s *Project) rebindDeadQueue(ctx context.Context, q *Queue, source domain.Queue) (domain.QueueID, error) {
	name := source.DeadQueueName()
	if name == "" {
		return "", nil
	}
	id, err := s.Catalog.FindByName(ctx, name)
	if err != nil {
		return "", err
	}
	found, record, err := s.QueueAndRecord(ctx, id)
	if err != nil {
		return "", err
	}
	target := found.Settings(record)
	if !source.DeadLettersGoTo(target) {
		return "", nil
	}
	_, err = s.ChangeExisting(ctx, q, func(r *schema.Record) error {
		if now := q.Settings(r); now.DeadLettersGoTo(target) { // the SQS redrive policy may have changed meanwhile
			r.Attributes.SQS = maps.Clone(now.SQS)
			r.Attributes.SQS[domain.SQSDeadQueue] = string(id)
		}
		return nil
	})
	return id, err
}
