package aws

import (
	"cmp"
	"fmt"

	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/facade/sqs"
	"dms/mapping/domain"
)

func (a *Adapter) sendMessage(c *middleware.Call, in sqs.SendInput) (any, error) {
	var out *outgoingMessage
	var invalid error
	q, err := a.validate(c, func(q domain.Queue) bool {
		out, invalid = prepareMessage(c, q, sqsqueue.Attributes(q), in)
		return invalid == nil
	})
	if err := cmp.Or(err, invalid); err != nil {
		return nil, err
	}
	if err := a.storeMessages(c, q, []*outgoingMessage{out}); err != nil {
		return nil, err
	}
	return out.response, out.err
}

// outgoingMessage is one message of a send, with its result.
type outgoingMessage struct {
	message  domain.Message
	response sqs.SentMessage
	err      error
}

// prepareMessage validates a message against the queue's attributes, and builds its stored form.
func prepareMessage(c *middleware.Call, q domain.Queue, attrs sqs.Attributes, in sqs.SendInput) (*outgoingMessage, error) {
	content, delay, err := attrs.Accept(in)
	if err != nil {
		return nil, err
	}
	if content.Trace == "" {
		content.Trace = sqs.TraceOf(c.Request.Header)
	}
	payload, err := content.Payload()
	if err != nil {
		return nil, err
	}
	m := domain.Message{Payload: payload, GroupKey: content.GroupID, Delay: delay}
	if q.Mode == domain.FIFO {
		m.Once = q.SQS[domain.SQSForgot] + " " + content.DeduplicationID
		if q.SQS[domain.SQSOnceOfGroup] != "" {
			m.Once += " " + content.GroupID
		}
	}
	return &outgoingMessage{message: m, response: sqs.SentMessage{
		ID: in.ID, MD5OfMessageBody: sqs.BodyMD5(in.MessageBody), MD5OfMessageAttributes: in.MessageAttributes.MD5(), MD5OfMessageSystemAttributes: in.MessageSystemAttributes.MD5(),
	}}, nil
}

// Send stores messages, and records the result of each.
func (a *Adapter) storeMessages(c *middleware.Call, q domain.Queue, all []*outgoingMessage) error {
	req := domain.Send{InOrder: q.Mode == domain.FIFO, Messages: make([]domain.Message, 0, len(all))}
	for _, out := range all {
		req.Messages = append(req.Messages, out.message)
	}
	sent, err := a.ops.Send(c, req)
	if err != nil {
		return err
	}
	for i, s := range sent {
		all[i].response.MessageID, all[i].err = string(s.ID), s.Err
		if s.Sequence > 0 {
			all[i].response.SequenceNumber = fmt.Sprintf("%020d", s.Sequence)
		}
	}
	return nil
}

func (a *Adapter) sendMessageBatch(c *middleware.Call, in sqs.SendBatch) (any, error) {
	if err := sqs.CheckBatch(in.Entries, func(e sqs.SendInput) string { return e.ID }); err != nil {
		return nil, err
	}
	response := sqs.SendResult{Successful: make([]sqs.SentMessage, 0, len(in.Entries))}
	valid := make([]*outgoingMessage, 0, len(in.Entries))
	var invalid error
	q, err := a.validate(c, func(q domain.Queue) bool {
		attrs := sqsqueue.Attributes(q)
		if invalid = attrs.CheckEntries(in.Entries); invalid != nil {
			return false
		}
		valid, response.Failed = valid[:0], nil
		for _, e := range in.Entries {
			if out, err := prepareMessage(c, q, attrs, e); err != nil {
				response.Failed = append(response.Failed, toSQSError(sqs.InBatch(err)).Fail(e.ID))
			} else {
				valid = append(valid, out)
			}
		}
		return len(response.Failed) == 0
	})
	if err := cmp.Or(err, invalid); err != nil {
		return nil, err
	}
	if len(valid) > 0 {
		if err := a.storeMessages(c, q, valid); err != nil {
			return nil, err
		}
	}
	for _, out := range valid {
		if out.err != nil {
			response.Failed = append(response.Failed, toSQSError(out.err).Fail(out.response.ID))
			continue
		}
		response.Successful = append(response.Successful, out.response)
	}
	return response, nil
}
