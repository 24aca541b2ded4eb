package service

import (
	"slices"

	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// A queue keeps a message for a while after it has moved to a dead-letter queue. From then on, its contents are for the callers that
// may read the dead-letter queue, unless a group of the source can still receive it.

// CheckContents returns AccessDenied if the histories of a message of the call's queue show that the caller may not read it.
func CheckContents(c *middleware.Call, groups []domain.GroupHistory) error {
	receivable := func(g domain.GroupHistory) bool {
		return g.Outcome == domain.OutcomePending || g.Dead != nil || g.Redriven != nil && g.Redriven.Outcome == domain.OutcomePending
	}
	movedAway := func(g domain.GroupHistory) bool { return g.DeadLetterCopy != nil && !c.MayRead(g.DeadLetterCopy.Queue) }
	if slices.ContainsFunc(groups, receivable) || !slices.ContainsFunc(groups, movedAway) {
		return nil
	}
	return errcode.Errorf(errcode.AccessDenied, "the message may have moved to a dead-letter queue that the caller may not read")
}

// CheckStoredContents is CheckContents for the message with an ID or, if that is empty, with a sequence.
func (s *Service) CheckStoredContents(c *middleware.Call, sequence uint64, id domain.MessageID) error {
	if _, guarded, err := s.hasUnreadableDeadLetterQueue(c); err != nil || !guarded {
		return err
	}
	if id == "" {
		h, err := s.Broker.Message(c.Context(), c.Queue, sequence)
		if err != nil {
			return err
		}
		return CheckContents(c, h.Groups)
	}
	found, err := s.Broker.Locate(c.Context(), c.Queue, domain.Locate{ID: id})
	if err != nil {
		return err
	}
	return CheckContents(c, found.Groups)
}

// HidesConsumed reports whether a list of the call's queue must omit the messages that all groups have settled. A queue that keeps
// those for its retention period lists them, because a new group could receive them.
func (s *Service) HidesConsumed(c *middleware.Call) (bool, error) {
	q, guarded, err := s.hasUnreadableDeadLetterQueue(c)
	return guarded && q.Keep == domain.KeepUnread, err
}

func (s *Service) hasUnreadableDeadLetterQueue(c *middleware.Call) (domain.Queue, bool, error) {
	q, sqsGroup, err := s.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil || !q.IsTopic() && q.DeadQueueID() == "" {
		return q, false, err
	}
	all, err := s.Broker.DeadLetterQueues(c.Context(), domain.GroupRef{QueueRef: c.Queue, Group: sqsGroup})
	return q, slices.ContainsFunc(all, func(d domain.DeadLetterQueue) bool { return !c.MayRead(d.Queue) }), err
}
