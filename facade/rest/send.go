package rest

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"time"
	"unicode/utf8"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) sendMessages(c *middleware.Call) error { return a.send(c, parseSend) }

func (a *Adapter) sendBulk(c *middleware.Call) error { return a.send(c, parseBulkSend) }

// importMessages checks neither the size nor the attributes of a message, so that it accepts all that an export can contain.
func (a *Adapter) importMessages(c *middleware.Call) error {
	return a.send(c, func(body []byte) (sendRequest, error) { return parseMessages(body, domain.MaxBulkSend, nil) })
}

func (a *Adapter) send(c *middleware.Call, parse func([]byte) (sendRequest, error)) error {
	key, err := idempotencyKey(c.Request.Header)
	if err != nil {
		return err
	}
	req, err := parse(c.Body)
	if err != nil {
		return err
	}
	if err := a.checkForSQS(c, req); err != nil {
		return err
	}
	if c.Shared() {
		if err := a.svc.CheckSharedSend(c, req.messages); err != nil {
			return err
		}
	}
	send := domain.Send{Messages: req.messages, Key: key}
	if err := a.svc.Deduplicate(c, &send, req.keys); err != nil {
		return err
	}
	sent, err := a.svc.Send(c, send)
	if err != nil {
		return err
	}
	if len(sent) != len(req.messages) {
		return errcode.Wrap(errcode.Internal, errors.New("result count does not match message count"))
	}
	_ = middleware.WriteJSON(c.Writer, http.StatusCreated, unescapedJSON(newSendResult(sent, req.returnIDs)))
	return nil
}

// checkForSQS rejects an empty body or an invalid attribute for a topic or an SQS queue, whose clients do not expect them.
func (a *Adapter) checkForSQS(c *middleware.Call, req sendRequest) error {
	if req.emptyBody == 0 && req.notSQS == nil {
		return nil
	}
	q, sqsGroup, err := a.Broker.SQSQueue(c.Context(), c.Queue)
	hasAWSClients := sqsGroup != "" || q.IsTopic() || sqsqueue.IsSQS(q)
	if err != nil || !hasAWSClients {
		return err
	}
	if invalid, ok := errors.AsType[*awserr.Error](req.notSQS); ok {
		return errcode.Errorf(errcode.BadFields, "SQS queues and topics do not accept this attribute: %.400s", invalid.Message)
	}
	return errcode.Errorf(errcode.BadFields, "message %d of the request has an empty body, which SQS queues and topics do not accept", req.emptyBody)
}

// newSendResult has one element for each message, in order.
func newSendResult(sent []domain.Sent, ids bool) api.SendResult {
	return api.SendResult{Messages: convert(sent, func(s domain.Sent) (result api.Sent) {
		if s.Err != nil {
			row, message := apierror.Lookup(s.Err)
			result = api.Sent{Error: &message, Code: &row.Number, State: 1}
		} else if ids {
			result.ID = string(s.ID)
		}
		return result
	})}
}

type sendRequest struct {
	messages  []domain.Message
	returnIDs bool
	keys      []service.MessageKey // of the messages that have one
	emptyBody int                  // the number of the first message whose body is the empty string, counted from 1; 0 if there is none
	notSQS    error                // the first attribute that SQS would reject
}

// parseSend copies bodies and attributes byte for byte, which preserves very large numbers, duplicate fields and whitespace.
func parseSend(body []byte) (sendRequest, error) {
	total := 0
	req, err := parseMessages(body, domain.MaxBatch, func(_ domain.Message, in api.NewMessage) error {
		if len(body) > domain.MaxMessageSize { // a smaller request is within the limit
			total += messageSize(in)
		}
		return nil
	})
	if err == nil && total > domain.MaxMessageSize {
		return sendRequest{}, apierror.SendTooLarge(int64(total))
	}
	return req, err
}

// messageSize returns the bytes of a message's body and attributes, without whitespace between values.
func messageSize(m api.NewMessage) int {
	body, _ := decode.Measure(m.Body)
	attributes, _ := decode.Measure(m.Attributes)
	return body + attributes
}

// parseMessages parses a send of at most limit messages, and passes each to check. Without check, attributes are not validated.
func parseMessages(body []byte, limit int, check func(domain.Message, api.NewMessage) error) (sendRequest, error) {
	req, err := decode.MessageBody[api.Send](body)
	switch {
	case err != nil:
		return sendRequest{}, err
	case req.ReturnID != nil && req.LegacyReturnID != nil:
		return sendRequest{}, errcode.Errorf(errcode.BadFields, "return_id and returnId are both given")
	case req.Messages == nil:
		return sendRequest{}, errcode.Errorf(errcode.BadFields, "messages is missing")
	case len(req.Messages) == 0 || len(req.Messages) > limit:
		return sendRequest{}, errcode.Errorf(errcode.BadRequest, "messages must have 1 to %d elements", limit)
	}
	parsed := sendRequest{returnIDs: api.Value(cmp.Or(req.ReturnID, req.LegacyReturnID))}
	number := 0
	parsed.messages, err = decode.Each("messages", req.Messages, func(in api.NewMessage) (domain.Message, error) {
		m, err := parseMessage(in)
		if err != nil {
			return m, err
		}
		number++
		if parsed.emptyBody == 0 && string(in.Body) == `""` {
			parsed.emptyBody = number
		}
		if in.DeduplicationID != nil {
			parsed.keys = append(parsed.keys, service.MessageKey{ID: *in.DeduplicationID})
		} else if in.SourceID != nil {
			parsed.keys = append(parsed.keys, service.MessageKey{ID: *in.SourceID, FromSource: true})
		}
		if check == nil {
			return m, nil
		}
		if in.Attributes != nil {
			var invalid error
			invalid, err = sqsqueue.CheckAttributes(in.Attributes)
			parsed.notSQS = cmp.Or(parsed.notSQS, invalid)
		}
		return m, cmp.Or(err, check(m, in))
	})
	return parsed, err
}

// parseMessage validates one message. Some clients send a delay with a fraction, which is truncated.
func parseMessage(in api.NewMessage) (m domain.Message, err error) {
	if decode.IsEmptyArray(in.Attributes) {
		in.Attributes = []byte(`{}`)
	}
	m.GroupKey = api.Value(in.GroupKey)
	delay := math.Trunc(api.Value(cmp.Or(in.Delay, in.LegacyDelay)))
	switch {
	case in.Attributes != nil && in.Attributes[0] != '{':
		return m, errcode.Errorf(errcode.BadFields, "attributes must be an object")
	case in.GroupKey != nil && (m.GroupKey == "" || utf8.RuneCountInString(m.GroupKey) > domain.MaxGroupKey):
		return m, errcode.Errorf(errcode.BadFields, "group_key must have 1 to %d characters", domain.MaxGroupKey)
	case in.Delay != nil && in.LegacyDelay != nil:
		return m, errcode.Errorf(errcode.BadFields, "delay_time and delayTime are both given")
	case delay < 0 || delay > float64(domain.MaxDelay.Milliseconds()):
		return m, errcode.Errorf(errcode.BadRequest, "delay_time (or delayTime) must be 0 to 366d, in milliseconds")
	case in.DeliverAt != nil && cmp.Or(in.Delay, in.LegacyDelay) != nil:
		return m, errcode.Errorf(errcode.BadFields, "deliver_at and delay_time are both given")
	case in.DeliverAt != nil && !m.Schedule(*in.DeliverAt):
		return m, errcode.Errorf(errcode.BadRequest, "deliver_at must be %s", domain.ScheduleRule)
	case in.Body == nil:
		return m, errcode.Errorf(errcode.BadFields, "a message has no body")
	case in.SourceID != nil && (!sqsqueue.IsID(*in.SourceID) || in.DeduplicationID != nil || delay > 0 || in.DeliverAt != nil):
		return m, errcode.Errorf(errcode.BadFields, "source_id must have 1 to 128 visible ASCII characters, and cannot be combined with a deduplication_id or a delay")
	case in.FailedIn != nil && (in.SourceID == nil || *in.FailedIn == ""):
		return m, errcode.Errorf(errcode.BadFields, "dead_letter_source must be the name of a queue, and requires a source_id")
	case in.DeduplicationID == nil:
	case !sqsqueue.IsID(*in.DeduplicationID):
		return m, errcode.Errorf(errcode.BadFields, "deduplication_id must have 1 to 128 visible ASCII characters")
	case delay > 0 || in.DeliverAt != nil:
		return m, errcode.Errorf(errcode.BadFields, "deduplication_id cannot be combined with a delay")
	default:
		in.Attributes = sqsqueue.WithDeduplicationID(in.Attributes, *in.DeduplicationID)
	}
	m.NoDelay = delay == 0 && cmp.Or(in.Delay, in.LegacyDelay) != nil || in.SourceID != nil
	m.Origin = domain.Origin{Due: in.SourceID != nil, FailedIn: api.Value(in.FailedIn)}
	m.MessageTags, err = parseMessageTags("tags", in.Tags)
	m.Delay, m.Payload = cmp.Or(m.Delay, time.Duration(delay)*time.Millisecond), payload(in.Body, in.Attributes, m.GroupKey, m.MessageTags)
	return m, err
}

// payload encodes a message as consumers will receive it; see domain.Message.
func payload(body, attributes []byte, key string, tags []string) []byte {
	n := len(`{"body":,"attributes":,"group_key":"","tags":[]}`) + len(body) + len(attributes) + len(key)
	for _, l := range tags {
		n += len(l) + len(`"",`)
	}
	p := make([]byte, 0, n)
	p = append(p, `{"body":`...)
	p = append(p, body...)
	if attributes != nil {
		p = append(p, `,"attributes":`...)
		p = append(p, attributes...)
	}
	if key != "" {
		p = append(p, `,"group_key":`...)
		p = middleware.AppendJSONString(p, key)
	}
	if len(tags) > 0 {
		p = append(p, tagsStart...)
		for i, l := range tags {
			if i > 0 {
				p = append(p, `","`...)
			}
			p = append(p, l...)
		}
		p = append(p, tagsEnd[:2]...)
	}
	return append(p, '}')
}

// parseBulkSend limits the size of each message. The route's body limit bounds their sum.
func parseBulkSend(body []byte) (sendRequest, error) {
	return parseMessages(body, domain.MaxBulkSend, func(m domain.Message, in api.NewMessage) error {
		if len(m.Payload) <= domain.MaxMessageSize {
			return nil
		}
		switch size := messageSize(in); {
		case size > domain.MaxMessageSize:
			return errcode.Errorf(errcode.MessageTooBig, "the message has %d bytes, more than the limit of %d", size, domain.MaxMessageSize)
		case len(m.Payload) > sendBody:
			return errcode.Errorf(errcode.MessageTooBig, "the message has %d bytes including whitespace, more than the limit of %d", len(m.Payload), sendBody)
		}
		return nil
	})
}
