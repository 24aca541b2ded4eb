package project

import (
	"context"
	"maps"

	"dms/mapping/dms"
	"dms/mapping/layout"
)

// DeadQueueOf returns the queue that receives a group's dead letters, or "" if the group keeps them. A redrive policy applies
// to the SQS group only.
func (s *Project) DeadQueueOf(ctx context.Context, q *Queue, group dms.GroupID) (dms.QueueID, error) {
	r, err := s.RecordOf(ctx, q)
	if err != nil {
		return "", err
	}
	source := q.Settings(r)
	bound := dms.QueueID(source.SQS[dms.SQSDeadQueue])
	if bound == "" {
		return "", nil
	}
	g, err := s.Group(ctx, q, group)
	if err != nil && !Has(err, dms.GroupNotFound) {
		return "", err
	}
	if !g.SQS {
		return "", nil
	}
	if _, err := s.PresentInfo(ctx, bound); !Has(ToError(err), dms.QueueNotFound) {
		return bound, err
	}
	target, err := s.rebindDeadQueue(ctx, q, source)
	if Has(err, dms.QueueNotFound) {
		return "", nil
	}
	return target, err
}

// rebindDeadQueue looks for a successor of a deleted dead-letter queue, and stores its ID in the record of q.
func (s *Project) rebindDeadQueue(ctx context.Context, q *Queue, source dms.Queue) (dms.QueueID, error) {
	name := source.DeadQueueName()
	if name == "" {
		return "", nil
	}
	id, err := s.FindByName(ctx, name)
	if err != nil {
		return "", err
	}
	found, record, err := s.SleptQueue(ctx, id)
	if err != nil {
		return "", err
	}
	target := found.Settings(record)
	if !source.DeadLettersGoTo(target) {
		return "", nil
	}
	_, err = s.ChangeExisting(ctx, q, func(r *layout.Record) error {
		if now := q.Settings(r); now.DeadLettersGoTo(target) { // the policy may have changed meanwhile
			r.Attributes.SQS = maps.Clone(now.SQS)
			r.Attributes.SQS[dms.SQSDeadQueue] = string(id)
		}
		return nil
	})
	return id, err
}
