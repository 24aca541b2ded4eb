package aws

import (
	"cmp"
	"slices"

	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/mapping/domain"
)

// publishToTarget serves Publish, which has three parameters for its destination.
func (a *Adapter) publishToTarget(c *middleware.Call, in snsRequest) (any, error) {
	switch {
	case in.Get("PhoneNumber") != "":
		return nil, sns.Invalid("PhoneNumber", "DMS does not support SMS; publish to a topic")
	case in.Get("TopicArn") == "" && in.Get("TargetArn") != "":
		return a.withARN(c, in, "TargetArn", (*Adapter).publish)
	}
	return a.withARN(c, in, "TopicArn", (*Adapter).publish)
}

func (a *Adapter) publish(c *middleware.Call, in snsRequest) (any, error) {
	_, sent, err := a.storeInTopic(c, func(t sns.Topic) ([]sns.Entry, error) {
		entry, err := t.ParseMessage(in.Form)
		return []sns.Entry{entry}, err
	})
	if err != nil {
		return nil, err
	}
	return publishResult("", sent[0]), sent[0].Err
}

func (a *Adapter) publishBatch(c *middleware.Call, in snsRequest) (any, error) {
	entries, sent, err := a.storeInTopic(c, func(t sns.Topic) ([]sns.Entry, error) { return t.ParseBatch(in.Form) })
	var result sns.BatchResult
	for i, s := range sent {
		if s.Err != nil {
			result.Failed.Add(toSNSError(s.Err).Fail(entries[i].ID))
		} else {
			result.Successful.Add(publishResult(entries[i].ID, s))
		}
	}
	return result, err
}

func publishResult(entry string, s domain.Sent) sns.PublishResult {
	result := sns.PublishResult{ID: entry, MessageID: string(s.ID)}
	if s.Sequence > 0 {
		result.SequenceNumber = sns.SequenceNumber(s.Sequence)
	}
	return result
}

// storeInTopic stores each valid message once, in the topic c.Queue, and returns a result for each entry.
// The topic's coordinator makes the copies for subscribers.
func (a *Adapter) storeInTopic(c *middleware.Call, parse func(sns.Topic) ([]sns.Entry, error)) ([]sns.Entry, []domain.Sent, error) {
	var topic sns.Topic
	var entries []sns.Entry
	var invalid error
	q, err := a.validate(c, func(q domain.Queue) bool {
		topic = sns.TopicOf(q.NewQueue)
		entries, invalid = parse(topic)
		return invalid == nil
	})
	if err := cmp.Or(err, invalid); err != nil {
		return nil, nil, err
	}
	send := domain.Send{InOrder: topic.FIFO()}
	trace := sqs.TraceOf(c.Request.Header)
	for _, e := range entries {
		if e.Err != nil {
			continue
		}
		var m domain.Message
		e.Content.Trace, m.GroupKey = trace, e.Content.GroupID
		if m.Payload, err = e.Content.Payload(); err != nil {
			return nil, nil, err
		}
		if topic.FIFO() {
			m.Once = q.SQS[domain.SQSForgot] + " " + topic.DeduplicationKey(e.Content)
		}
		send.Messages = append(send.Messages, m)
	}
	var sent []domain.Sent
	if len(send.Messages) > 0 {
		if sent, err = a.ops.Send(c, send); err != nil {
			return nil, nil, err
		}
	}
	for i, e := range entries {
		if e.Err != nil {
			sent = slices.Insert(sent, i, domain.Sent{Err: e.Err})
		}
	}
	return entries, sent, nil
}
