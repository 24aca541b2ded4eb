package service

import (
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// A MessageKey is the ID by which a client marks a message, so that a second message with that ID is not stored.
type MessageKey struct {
	ID string
	// FromSource means that the ID is a source_id: the message's identity in the service that it is moved from. Any queue accepts those.
	// Otherwise it is a deduplication ID of SQS or SNS, which needs a FIFO queue.
	FromSource bool
}

// text returns the form in which the key is deduplicated. A deduplication ID has no space, so a source ID can never equal one.
func (k MessageKey) text() string {
	if k.FromSource {
		return " " + k.ID
	}
	return k.ID
}

// Deduplicate makes the keys of a send to c.Queue take effect as the deduplication IDs of SQS and SNS do. keys has an element for
// each message that has one, in their order.
func (s *Service) Deduplicate(c *middleware.Call, req *domain.Send, keys []MessageKey) error {
	if len(keys) == 0 {
		return nil
	}
	fromSource := 0
	for _, key := range keys {
		if key.FromSource {
			fromSource++
		}
	}
	moved := fromSource > 0
	onlySourceIDs := fromSource == len(req.Messages) && req.Key == ""
	switch {
	case moved && !onlySourceIDs:
		return errcode.Errorf(errcode.BadFields, "source_id requires that all messages of a request have one, and that it has no Idempotency-Key")
	case len(keys) < len(req.Messages):
		return errcode.Errorf(errcode.BadFields, "either all messages of a request have a deduplication_id, or none")
	case req.Key != "":
		return errcode.Errorf(errcode.BadFields, "deduplication_id cannot be combined with an Idempotency-Key")
	}
	q, _, err := s.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	if q.Mode != domain.FIFO && !moved {
		return errcode.Errorf(errcode.BadFields, "deduplication_id requires a FIFO queue; use the Idempotency-Key header")
	}
	for i, key := range keys {
		m := &req.Messages[i]
		m.Once = DeduplicationKey(q, sqsqueue.Content{DeduplicationID: key.text(), GroupID: m.GroupKey})
	}
	req.InOrder, req.Strict = true, moved
	if moved {
		return s.CheckOrigins(c, req.Messages)
	}
	return nil
}

// DeduplicationKey returns the domain.Message.Once of a message for a FIFO queue or topic.
func DeduplicationKey(q domain.Queue, c sqsqueue.Content) string {
	key := q.DeduplicationEpoch() + " " + c.DeduplicationID
	topicPerGroup := q.IsTopic() && snstopic.TopicOf(q.NewQueue).DeduplicatesPerGroup()
	if q.DeduplicatesPerGroup() || topicPerGroup {
		key += " " + c.GroupID
	}
	return key
}
