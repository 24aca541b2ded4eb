package sqs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// maxVisibilityTimeout is in seconds.
const maxVisibilityTimeout = int(domain.MaxHold / time.Second)

// receiveMessage needs the request as well as its parameters, because it writes the response itself.
func (a adapter) receiveMessage(c *middleware.Call, request aws.Request) (any, error) {
	return withQueue(a.svc, func(c *middleware.Call, in ReceiveInput) (any, error) { return a.receive(c, request, in) })(c, request)
}

func (a adapter) receive(c *middleware.Call, request aws.Request, in ReceiveInput) (any, error) {
	q, group, err := a.svc.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	attrs := sqsqueue.StoredAttributes(q)
	maximum, err1 := in.MaxNumberOfMessages.Within("MaxNumberOfMessages", 1, domain.MaxBatch, 1)
	visibility, err2 := in.VisibilityTimeout.Within("VisibilityTimeout", 0, maxVisibilityTimeout, attrs.Number(sqsqueue.VisibilityTimeout))
	wait, err3 := in.wait(attrs)
	attempt, err4 := in.attempt(q.Mode)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return nil, err
	}
	if group == "" {
		if group, err = a.svc.Broker.CreateSQSGroup(c.Context(), c.Queue); err != nil {
			return nil, err
		}
	}
	c.Group = domain.GroupRef{QueueRef: c.Queue, Group: group}
	rec := domain.Receive{Kind: domain.Live, Max: maximum, Wait: time.Duration(wait) * time.Second, AckWait: time.Duration(visibility) * time.Second, Meta: true, Attempt: attempt}
	err = a.svc.Deliver(c, rec, func(all []domain.Delivery) error {
		response := ReceivedMessages{Messages: make([]ReceivedMessage, 0, len(all))}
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
		return ReceivedMessages{}, nil
	}
	return aws.Written{}, err
}

// wait returns for how many seconds the receiver waits.
func (in ReceiveInput) wait(queue sqsqueue.Attributes) (int, error) {
	const limit = 20
	if n := in.WaitTimeSeconds; n != nil && (*n < 0 || *n > limit) {
		return 0, awserr.Errorf(awserr.InvalidParameterValue, "Value %d for parameter WaitTimeSeconds is invalid. Reason: Must be >= 0 and <= %d, if provided.", *n, limit)
	}
	return in.WaitTimeSeconds.Within(sqsqueue.WaitTimeSeconds, 0, limit, queue.Number(sqsqueue.WaitTimeSeconds))
}

// attempt returns the ReceiveRequestAttemptId, which applies only to FIFO queues.
func (in ReceiveInput) attempt(mode domain.Mode) (string, error) {
	if mode != domain.FIFO || in.AttemptID == "" {
		return "", nil
	}
	return in.AttemptID, checkID("ReceiveRequestAttemptId", in.AttemptID)
}

// defaultMessageGroup is the MessageGroupId of a FIFO message that was sent through REST without a key. FIFO clients require one.
const defaultMessageGroup = "default"

func (a adapter) receivedMessage(c *middleware.Call, request aws.Request, in ReceiveInput, mode domain.Mode, d domain.Delivery) (m ReceivedMessage, err error) {
	content, err := sqsqueue.ReadContent(d.Payload)
	if err != nil {
		return m, err
	}
	m = received(request, content, in.MessageAttributeNames)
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
	system := sqsqueue.Attributes{
		"SenderId": cmp.Or(d.Meta.Sender, a.svc.Owner(c)), "SentTimestamp": strconv.FormatInt(cmp.Or(d.Meta.Accepted, d.Meta.Sent).UnixMilli(), 10),
		"ApproximateReceiveCount": strconv.Itoa(d.Meta.Deliveries), "ApproximateFirstReceiveTimestamp": strconv.FormatInt(d.Meta.First.UnixMilli(), 10),
		"MessageGroupId": content.GroupID, "MessageDeduplicationId": content.DeduplicationID, "AWSTraceHeader": content.Trace,
	}
	if content.DeduplicationID != "" {
		system["SequenceNumber"] = fmt.Sprintf("%020d", d.Meta.Sequence)
	}
	if d.Meta.DeadFrom != "" {
		if !c.Shared() {
			system["DeadLetterQueueSourceArn"] = a.svc.MaskARNs(c, a.svc.QueueARN(c, d.Meta.DeadFrom))
		}
		if content.DeduplicationID != "" { // under its original ID, the source would drop a dead letter that is sent back
			system["MessageDeduplicationId"] = m.MessageID
		}
	}
	m.Attributes = make(sqsqueue.Attributes)
	for name, value := range system {
		if value != "" && (slices.Contains(names, name) || slices.Contains(names, "All")) {
			m.Attributes[name] = value
		}
	}
	return m, nil
}

// received returns the body and the selected attributes of a message as the request's protocol delivers them, with their digests.
// Messages from the REST and SNS APIs can contain characters that XML cannot carry. Those are replaced before the digests are computed.
func received(r aws.Request, c sqsqueue.Content, attributeNames []string) ReceivedMessage {
	carried := xmlText
	if r.JSON {
		carried = jsonText
	}
	m := ReceivedMessage{Body: carried(c.Body), MessageAttributes: make(sqsqueue.MessageAttributes)}
	m.MD5OfBody = sqsqueue.BodyMD5(m.Body)
	if len(c.Attributes) == 0 {
		return m
	}
	selected := c.Attributes.Select(attributeNames)
	for _, name := range slices.Sorted(maps.Keys(selected)) { // sorted, because two names can become equal
		a := selected[name]
		if a.DataType = carried(a.DataType); a.StringValue != nil {
			a.StringValue = new(carried(*a.StringValue))
		}
		m.MessageAttributes[carried(name)] = a
	}
	m.MD5OfMessageAttributes = m.MessageAttributes.MD5()
	return m
}

func jsonText(s string) string {
	if utf8.ValidString(s) { // much faster than the check in ToValidUTF8
		return s
	}
	return strings.ToValidUTF8(s, string(utf8.RuneError))
}

func xmlText(s string) string {
	return strings.Map(func(r rune) rune {
		if sqsqueue.ForbiddenInXML(r) {
			return utf8.RuneError
		}
		return r
	}, s)
}

// useHandles deletes messages or changes their visibility, and returns an error or nil for each.
func (a adapter) useHandles(c *middleware.Call, all []HandleInput, remove bool) ([]error, error) {
	_, group, err := a.svc.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	rejected, err := a.useHandlesOf(c, group, all, remove)
	if slices.ContainsFunc(rejected, func(err error) bool { return apierror.Is(err, errcode.HandleOfOther) }) {
		// Another node may have created the group, or recreated the queue.
		var current domain.GroupID
		if _, current, err = a.svc.Broker.CurrentSQSQueue(c.Context(), c.Queue); err == nil && current != group {
			rejected, err = a.useHandlesOf(c, current, all, remove)
		}
	}
	if err != nil {
		return nil, err
	}
	for i, why := range rejected {
		rejected[i] = handleError(all[i], why, remove)
	}
	return rejected, nil
}

// useHandlesOf is useHandles for a given group, and does not translate the errors.
func (a adapter) useHandlesOf(c *middleware.Call, group domain.GroupID, all []HandleInput, remove bool) ([]error, error) {
	rejected := make([]error, len(all))
	uses, indexes := make([]domain.HandleUse, 0, len(all)), make([]int, 0, len(all))
	for i, in := range all {
		use := domain.HandleUse{Handle: domain.Handle(in.ReceiptHandle), Delete: remove}
		switch {
		case in.ReceiptHandle == "":
			rejected[i] = awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter ReceiptHandle.")
		case !remove && in.VisibilityTimeout == nil:
			rejected[i] = awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter VisibilityTimeout.")
		case group == "":
			rejected[i] = &errcode.Error{Code: errcode.HandleOfOther}
		}
		if !remove && rejected[i] == nil {
			var seconds int
			seconds, rejected[i] = in.VisibilityTimeout.Within("VisibilityTimeout", 0, maxVisibilityTimeout, 0)
			use.Hide = time.Duration(seconds) * time.Second
		}
		if rejected[i] == nil {
			uses, indexes = append(uses, use), append(indexes, i)
		}
	}
	if len(uses) == 0 {
		return rejected, nil
	}
	results, err := a.svc.Broker.UseHandles(c.Context(), domain.GroupRef{QueueRef: c.Queue, Group: group}, uses)
	if err != nil {
		return nil, err
	}
	for i, why := range results {
		rejected[indexes[i]] = why
	}
	return rejected, nil
}

func handleError(in HandleInput, err error, remove bool) error {
	switch {
	case apierror.Is(err, errcode.HandleOfOther):
		return awserr.Errorf(awserr.ReceiptHandleIsInvalid, "The input receipt handle %q is not a valid receipt handle.", apierror.Shorten(in.ReceiptHandle))
	case apierror.Is(err, errcode.HandleInvalid) && remove:
		return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired.", in.ReceiptHandle)
	case apierror.Is(err, errcode.HandleInvalid):
		return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available for visibility timeout change.", in.ReceiptHandle)
	case apierror.Is(err, errcode.BadAckWait):
		return awserr.Errorf(awserr.InvalidParameterValue, "Value %d for parameter VisibilityTimeout is invalid. Reason: Total VisibilityTimeout for the message is beyond the limit [%d seconds]", *in.VisibilityTimeout, maxVisibilityTimeout)
	}
	return err
}

// useHandle is useHandles for a request with one message.
func (a adapter) useHandle(c *middleware.Call, in HandleInput, remove bool) (any, error) {
	rejected, err := a.useHandles(c, []HandleInput{in}, remove)
	if err != nil {
		return nil, err
	}
	return nil, rejected[0]
}

func (a adapter) deleteMessage(c *middleware.Call, in HandleInput) (any, error) {
	return a.useHandle(c, in, true)
}

func (a adapter) changeVisibility(c *middleware.Call, in HandleInput) (any, error) {
	return a.useHandle(c, in, false)
}

// useHandleBatch is useHandles for a batch.
func (a adapter) useHandleBatch(c *middleware.Call, in BatchInput[HandleInput], remove bool) (done []Done, failed []aws.Failed, err error) {
	if err := aws.CheckBatch(in.Entries, func(e HandleInput) string { return e.ID }); err != nil {
		return nil, nil, err
	}
	rejected, err := a.useHandles(c, in.Entries, remove)
	if err != nil {
		return nil, nil, err
	}
	for i, e := range in.Entries {
		if rejected[i] != nil {
			failed = append(failed, aws.Fail(e.ID, aws.Translate(rejected[i])))
		} else {
			done = append(done, Done{ID: e.ID})
		}
	}
	return done, failed, nil
}

func (a adapter) deleteMessageBatch(c *middleware.Call, in BatchInput[HandleInput]) (any, error) {
	done, failed, err := a.useHandleBatch(c, in, true)
	return DeleteResult{Successful: done, Failed: failed}, err
}

func (a adapter) changeVisibilityBatch(c *middleware.Call, in BatchInput[HandleInput]) (any, error) {
	done, failed, err := a.useHandleBatch(c, in, false)
	return ChangeResult{Successful: done, Failed: failed}, err
}
