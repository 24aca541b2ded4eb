package sqs

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

func (a adapter) sendMessage(c *middleware.Call, in SendInput) (any, error) {
	var out *outgoingMessage
	var invalid error
	q, err := a.svc.CheckSettings(c, func(q domain.Queue) bool {
		out, invalid = prepareMessage(c, q, sqsqueue.StoredAttributes(q), in)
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

type outgoingMessage struct {
	message  domain.Message
	response SentMessage
	err      error
}

func prepareMessage(c *middleware.Call, q domain.Queue, attrs sqsqueue.Attributes, in SendInput) (*outgoingMessage, error) {
	content, delay, err := accept(attrs, in)
	if err != nil {
		return nil, err
	}
	if content.Trace == "" {
		content.Trace = sqsqueue.TraceOf(c.Request.Header)
	}
	m := domain.Message{GroupKey: content.GroupID, Delay: delay, NoDelay: in.DelaySeconds != nil && delay == 0}
	if err := content.TakeSchedule(&m, q.Mode == domain.FIFO); err != nil {
		return nil, err
	}
	if m.Payload, err = content.Payload(); err != nil {
		return nil, err
	}
	if q.Mode == domain.FIFO {
		m.Once = service.DeduplicationKey(q, content)
	}
	return &outgoingMessage{message: m, response: SentMessage{
		ID: in.ID, MD5OfMessageBody: sqsqueue.BodyMD5(in.MessageBody), MD5OfMessageAttributes: in.MessageAttributes.MD5(), MD5OfMessageSystemAttributes: in.MessageSystemAttributes.MD5(),
	}}, nil
}

func (a adapter) storeMessages(c *middleware.Call, q domain.Queue, all []*outgoingMessage) error {
	req := domain.Send{InOrder: q.Mode == domain.FIFO, Messages: make([]domain.Message, 0, len(all))}
	for _, out := range all {
		req.Messages = append(req.Messages, out.message)
	}
	sent, err := a.svc.Send(c, req)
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

func (a adapter) sendMessageBatch(c *middleware.Call, in BatchInput[SendInput]) (any, error) {
	if err := aws.CheckBatch(in.Entries, func(e SendInput) string { return e.ID }); err != nil {
		return nil, err
	}
	response := SendResult{Successful: make([]SentMessage, 0, len(in.Entries))}
	valid := make([]*outgoingMessage, 0, len(in.Entries))
	var invalid error
	q, err := a.svc.CheckSettings(c, func(q domain.Queue) bool {
		attrs := sqsqueue.StoredAttributes(q)
		if invalid = checkEntries(attrs, in.Entries); invalid != nil {
			return false
		}
		valid, response.Failed = valid[:0], nil
		for _, e := range in.Entries {
			if out, err := prepareMessage(c, q, attrs, e); err != nil {
				response.Failed = append(response.Failed, aws.Fail(e.ID, aws.Translate(inBatch(err))))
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
			response.Failed = append(response.Failed, aws.Fail(out.response.ID, aws.Translate(out.err)))
			continue
		}
		response.Successful = append(response.Successful, out.response)
	}
	return response, nil
}

const largestBatch = 1 << 20

// tooLong begins the error for a message that is too long. In a batch it has other words.
const tooLong, tooLongInBatch = "One or more parameters are invalid.", "One or more parameters cannot be validated."

func inBatch(err error) error {
	own, ok := errors.AsType[*awserr.Error](err)
	if !ok {
		return err
	}
	return &awserr.Error{Kind: own.Kind, Message: strings.Replace(own.Message, tooLong, tooLongInBatch, 1)}
}

func (in SendInput) size() int { return len(in.MessageBody) + in.MessageAttributes.Size() }

// accept checks a message for a queue with these attributes, and returns the content to store and its own delay.
func accept(a sqsqueue.Attributes, in SendInput) (c sqsqueue.Content, delay time.Duration, err error) {
	if err := sqsqueue.CheckBody(in.MessageBody); err != nil {
		return c, 0, err
	}
	if err := in.MessageAttributes.Check(); err != nil {
		return c, 0, err
	}
	if limit := a.Number(sqsqueue.MaximumMessageSize); in.size() > limit {
		return c, 0, awserr.Errorf(awserr.InvalidParameterValue, tooLong+" Reason: Message must be shorter than %d bytes.", limit)
	}
	c = sqsqueue.Content{Body: in.MessageBody, Attributes: in.MessageAttributes}
	for _, id := range []struct {
		parameter string
		given     *string
		to        *string
	}{{"MessageGroupId", in.MessageGroupID, &c.GroupID}, {"MessageDeduplicationId", in.DeduplicationID, &c.DeduplicationID}} {
		if id.given != nil {
			if err := checkID(id.parameter, *id.given); err != nil {
				return c, 0, err
			}
			*id.to = *id.given
		}
	}
	for name, one := range in.MessageSystemAttributes {
		if name != sqsqueue.TraceHeader || one.DataType != "String" || one.Text() == "" || !sqsqueue.IsText(one.Text()) {
			return c, 0, awserr.Errorf(awserr.InvalidParameterValue, "The message system attribute %.64q is invalid: only AWSTraceHeader can be given, as a String.", name)
		}
		if c.Trace = one.Text(); len(c.Trace) > sqsqueue.MaxTrace {
			return c, 0, awserr.Errorf(awserr.InvalidParameterValue, "The message system attribute AWSTraceHeader must have at most %d bytes.", sqsqueue.MaxTrace)
		}
	}
	seconds, err := in.DelaySeconds.Within(sqsqueue.DelaySeconds, 0, 900, 0)
	if err != nil {
		return c, 0, err
	}
	if a[sqsqueue.FifoQueue] == "true" {
		return c, 0, checkFIFO(a, in, &c)
	}
	if c.DeduplicationID != "" {
		return c, 0, awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter MessageDeduplicationId is invalid. Reason: The request includes a parameter that is not valid for this queue type.", c.DeduplicationID)
	}
	return c, time.Duration(seconds) * time.Second, nil
}

// checkFIFO checks what a message for a FIFO queue needs, and gives it an id if the queue derives one from its body.
func checkFIFO(a sqsqueue.Attributes, in SendInput, c *sqsqueue.Content) error {
	if c.GroupID == "" {
		return awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter MessageGroupId.")
	}
	if in.DelaySeconds != nil && *in.DelaySeconds != 0 {
		return awserr.Errorf(awserr.InvalidParameterValue, "Value %d for parameter DelaySeconds is invalid. Reason: The request include parameter that is not valid for this queue type.", *in.DelaySeconds)
	}
	if c.DeduplicationID != "" {
		return nil
	}
	if a[sqsqueue.ContentDedupe] != "true" {
		return awserr.Errorf(awserr.InvalidParameterValue, "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
	}
	sum := sha256.Sum256([]byte(in.MessageBody))
	c.DeduplicationID = hex.EncodeToString(sum[:])
	return nil
}

// checkID checks an id of letters, digits and punctuation.
func checkID(parameter, id string) error {
	if !sqsqueue.IsID(id) {
		return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter %s is invalid. Reason: %s can only include alphanumeric and punctuation characters. 1 to 128 in length.", id, parameter, parameter)
	}
	return nil
}

// checkEntries rejects a batch of messages as a whole.
func checkEntries(a sqsqueue.Attributes, all []SendInput) error {
	size := 0
	for _, in := range all {
		size += in.size()
		if a[sqsqueue.FifoQueue] != "true" {
			continue
		}
		if in.MessageGroupID == nil {
			return awserr.Errorf(awserr.InvalidParameterValue, "The request must contain the parameter MessageGroupId.")
		}
		if in.DeduplicationID == nil && a[sqsqueue.ContentDedupe] != "true" {
			return awserr.Errorf(awserr.InvalidParameterValue, "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
		}
	}
	if size > largestBatch {
		return awserr.Errorf(awserr.BatchRequestTooLong, "Batch requests cannot be longer than %d bytes. You have sent %d bytes.", largestBatch, size)
	}
	return nil
}
