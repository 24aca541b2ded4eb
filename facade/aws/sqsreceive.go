package aws

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// maxVisibilityTimeout is in seconds.
const maxVisibilityTimeout = int(domain.MaxHold / time.Second)

// receiveMessage needs the request as well as its parameters, because it writes the response itself.
func (a *Adapter) receiveMessage(c *middleware.Call, request sqs.Request) (any, error) {
	receive := func(a *Adapter, c *middleware.Call, in sqs.ReceiveInput) (any, error) {
		return a.receive(c, request, in)
	}
	return withQueue(receive)(a, c, request)
}

func (a *Adapter) receive(c *middleware.Call, request sqs.Request, in sqs.ReceiveInput) (any, error) {
	q, group, err := a.o.SQS.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	attrs := sqsqueue.Attributes(q)
	maximum, err1 := in.MaxNumberOfMessages.Within("MaxNumberOfMessages", 1, domain.MaxBatch, 1)
	visibility, err2 := in.VisibilityTimeout.Within("VisibilityTimeout", 0, maxVisibilityTimeout, attrs.Number(sqs.VisibilityTimeout))
	wait, err3 := in.Wait(attrs)
	for _, err := range []error{err1, err2, err3} {
		if err != nil {
			return nil, err
		}
	}
	if group == "" {
		if group, err = a.o.SQS.CreateSQSGroup(c.Context(), c.Queue); err != nil {
			return nil, err
		}
	}
	c.Group = domain.GroupRef{QueueRef: c.Queue, Group: group}
	rec := domain.Receive{Kind: domain.Live, Max: maximum, Wait: time.Duration(wait) * time.Second, AckWait: time.Duration(visibility) * time.Second, Meta: true}
	err = a.ops.Deliver(c, rec, func(all []domain.Delivery) error {
		response := sqs.ReceivedMessages{Messages: make([]sqs.ReceivedMessage, 0, len(all))}
		for _, d := range all {
			m, err := a.receivedMessage(c, request, in, q.Mode, d)
			if err != nil {
				return err
			}
			response.Messages = append(response.Messages, m)
		}
		return request.Write(c.Writer, response, c.Info.RequestID)
	})
	if q.Mode == domain.FIFO && apierror.Is(err, errcode.ConsumeFailed) { // too many are in flight
		return sqs.ReceivedMessages{}, nil
	}
	return written{}, err
}

// defaultMessageGroup is the MessageGroupId of a FIFO message that was sent through REST without a key. FIFO clients require one.
const defaultMessageGroup = "default"

func (a *Adapter) receivedMessage(c *middleware.Call, request sqs.Request, in sqs.ReceiveInput, mode domain.Mode, d domain.Delivery) (m sqs.ReceivedMessage, err error) {
	content, err := sqs.ReadContent(d.Payload)
	if err != nil {
		return m, err
	}
	m = request.Received(content, in.MessageAttributeNames)
	m.MessageID, m.ReceiptHandle = string(d.Meta.ID), string(d.Handle)
	names := in.MessageSystemAttributeNames
	if len(names) == 0 || !request.JSON && len(in.AttributeNames) > 0 { // the Query protocol prefers the deprecated parameter
		names = in.AttributeNames
	}
	if len(names) == 0 {
		return m, nil
	}
	if mode == domain.FIFO {
		content.GroupID = cmp.Or(content.GroupID, defaultMessageGroup)
	}
	system := sqs.Attributes{
		"SenderId": a.account(c), "SentTimestamp": strconv.FormatInt(cmp.Or(d.Meta.Accepted, d.Meta.Sent).UnixMilli(), 10),
		"ApproximateReceiveCount": strconv.Itoa(d.Meta.Deliveries), "ApproximateFirstReceiveTimestamp": strconv.FormatInt(d.Meta.First.UnixMilli(), 10),
		"MessageGroupId": content.GroupID, "MessageDeduplicationId": content.DeduplicationID, "AWSTraceHeader": content.Trace,
	}
	if content.DeduplicationID != "" {
		system["SequenceNumber"] = fmt.Sprintf("%020d", d.Meta.Sequence)
	}
	if d.Meta.DeadFrom != "" {
		system["DeadLetterQueueSourceArn"] = a.maskARNs(c, a.QueueARN(c, d.Meta.DeadFrom))
		if content.DeduplicationID != "" { // under its original ID, the source would drop a dead letter that is sent back
			system["MessageDeduplicationId"] = m.MessageID
		}
	}
	m.Attributes = make(sqs.Attributes)
	for name, value := range system {
		if value != "" && (slices.Contains(names, name) || slices.Contains(names, "All")) {
			m.Attributes[name] = value
		}
	}
	return m, nil
}
