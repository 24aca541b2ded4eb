package sns

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// publishToTarget serves Publish, which has three parameters for its destination.
func (a adapter) publishToTarget(c *middleware.Call, in request) (any, error) {
	switch {
	case in.Get("PhoneNumber") != "":
		return nil, awserr.Invalid("PhoneNumber", "DMS does not support SMS; publish to a topic")
	case in.Get("TopicArn") == "" && in.Get("TargetArn") != "":
		return a.withARN(c, in, "TargetArn", a.publish)
	}
	return a.withARN(c, in, "TopicArn", a.publish)
}

func (a adapter) publish(c *middleware.Call, in request) (any, error) {
	_, sent, err := a.storeInTopic(c, func(t snstopic.Topic) ([]Entry, error) {
		entry, err := parseMessage(t, in.form)
		return []Entry{entry}, err
	})
	if err != nil {
		return nil, err
	}
	return newPublishResult("", sent[0]), sent[0].Err
}

func (a adapter) publishBatch(c *middleware.Call, in request) (any, error) {
	entries, sent, err := a.storeInTopic(c, func(t snstopic.Topic) ([]Entry, error) { return parseBatch(t, in.form) })
	var result BatchResult
	for i, s := range sent {
		if s.Err != nil {
			result.Failed.Add(aws.Fail(entries[i].ID, translate(c.Route.Action, s.Err)))
		} else {
			result.Successful.Add(newPublishResult(entries[i].ID, s))
		}
	}
	return result, err
}

func newPublishResult(entry string, s domain.Sent) PublishResult {
	result := PublishResult{ID: entry, MessageID: string(s.ID)}
	if s.Sequence > 0 {
		result.SequenceNumber = snstopic.SequenceNumber(s.Sequence)
	}
	return result
}

// storeInTopic stores each valid message once in c.Queue, and returns a result per entry. The coordinator copies them to subscribers.
func (a adapter) storeInTopic(c *middleware.Call, parse func(snstopic.Topic) ([]Entry, error)) ([]Entry, []domain.Sent, error) {
	var topic snstopic.Topic
	var entries []Entry
	var invalid error
	q, err := a.svc.CheckSettings(c, func(q domain.Queue) bool {
		topic = snstopic.TopicOf(q.NewQueue)
		entries, invalid = parse(topic)
		return invalid == nil
	})
	if err := cmp.Or(err, invalid); err != nil {
		return nil, nil, err
	}
	send := domain.Send{InOrder: topic.FIFO()}
	trace := sqsqueue.TraceOf(c.Request.Header)
	for _, e := range entries {
		if e.Err != nil {
			continue
		}
		m := e.Schedule
		e.Content.Trace, m.GroupKey = trace, e.Content.GroupID
		if m.Payload, err = e.Content.Payload(); err != nil {
			return nil, nil, err
		}
		if topic.FIFO() {
			m.Once = service.DeduplicationKey(q, e.Content)
		}
		send.Messages = append(send.Messages, m)
	}
	var sent []domain.Sent
	if len(send.Messages) > 0 {
		if sent, err = a.svc.Send(c, send); err != nil {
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

const maxSubject = 100 // characters

// Entry is a validated message.
type Entry struct {
	ID       string // within a batch
	Content  sqsqueue.Content
	Schedule domain.Message // has only the delay
	Err      error          // why the entry fails, although the rest of its batch is published
}

// parseBatch returns the messages of PublishBatch. As in SNS, an invalid subject fails its entry, and any other error fails the batch.
func parseBatch(t snstopic.Topic, f form) ([]Entry, error) {
	forms, err := f.elements("PublishBatchRequestEntries")
	if err != nil {
		return nil, err
	}
	if err := aws.CheckBatch(forms, func(f form) string { return f.Get("Id") }); err != nil {
		return nil, err
	}
	entries, size := make([]Entry, len(forms)), 0
	for i, f := range forms {
		attributes, err := f.messageAttributes()
		if err != nil {
			return nil, err
		}
		if size += f.messageSize(attributes); size > t.MaxMessageSize() {
			return nil, awserr.Errorf(awserr.BatchRequestTooLong, "The messages of a batch must have at most %d bytes in total, the topic's %s.", t.MaxMessageSize(), sqsqueue.MaximumMessageSize)
		}
		if entries[i], err = parseEntry(t, f, attributes); err != nil {
			return nil, err
		}
		entries[i].ID = f.Get("Id")
	}
	return entries, nil
}

func parseMessage(t snstopic.Topic, f form) (Entry, error) {
	attributes, err := f.messageAttributes()
	if err != nil {
		return Entry{}, err
	}
	if f.messageSize(attributes) > t.MaxMessageSize() {
		return Entry{}, awserr.Invalid("Message", "Message too long: the topic's %s is %d bytes, including attributes", sqsqueue.MaximumMessageSize, t.MaxMessageSize())
	}
	entry, err := parseEntry(t, f, attributes)
	return entry, cmp.Or(err, entry.Err)
}

func (f form) messageSize(attributes sqsqueue.MessageAttributes) int {
	return len(f.Get("Message")) + attributes.Size()
}

func parseEntry(t snstopic.Topic, f form, attributes sqsqueue.MessageAttributes) (e Entry, err error) {
	subject, hasSubject := f.lookup("Subject")
	c := sqsqueue.Content{Body: f.Get("Message"), Subject: subject, Attributes: attributes}
	switch {
	case c.Body == "":
		return Entry{}, awserr.Invalid("Message", "Empty message")
	case !utf8.ValidString(c.Body):
		return Entry{}, awserr.Invalid("Message", "must be UTF-8")
	case hasSubject && !validSubject(subject):
		e.Err = awserr.Invalid("Subject", "must have 1 to %d characters, and no control characters", maxSubject)
	}
	if err := setIDs(t, &c, f); err != nil {
		return Entry{}, err
	}
	if err := c.TakeSchedule(&e.Schedule, t.FIFO()); err != nil {
		return Entry{}, awserr.Invalid("MessageAttributes", "%s", aws.Translate(err).Message)
	}
	if f.Get("MessageStructure") == "json" { // SNS ignores other values, and clients send "string"
		c.Body, c.Bodies, err = snstopic.SplitBodies(c.Body)
	}
	e.Content = c
	return e, err
}

func validSubject(s string) bool {
	return s != "" && utf8.RuneCountInString(s) <= maxSubject && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

func setIDs(t snstopic.Topic, c *sqsqueue.Content, f form) (err error) {
	const group, deduplication = "MessageGroupId", "MessageDeduplicationId"
	if c.GroupID, err = f.id(group); err != nil {
		return err
	}
	if c.DeduplicationID, err = f.id(deduplication); err != nil {
		return err
	}
	switch {
	case !t.FIFO() && c.DeduplicationID != "":
		return awserr.Invalid(deduplication, "valid only for FIFO topics")
	case t.FIFO() && c.GroupID == "":
		return awserr.Invalid(group, "required for FIFO topics")
	case t.FIFO() && c.DeduplicationID == "":
		if !t.DeduplicatesContent() {
			return awserr.Invalid(deduplication, "required unless the topic has ContentBasedDeduplication enabled")
		}
		sum := sha256.Sum256([]byte(c.Body))
		c.DeduplicationID = hex.EncodeToString(sum[:])
	}
	return nil
}

func (f form) id(name string) (string, error) {
	id, given := f.lookup(name)
	if given && !sqsqueue.IsID(id) {
		return "", awserr.Invalid(name, "must have 1 to 128 ASCII letters, digits or punctuation marks")
	}
	return id, nil
}

func (f form) messageAttributes() (sqsqueue.MessageAttributes, error) {
	elements, err := f.elements("MessageAttributes")
	if len(elements) == 0 {
		return nil, err
	}
	all := make(sqsqueue.MessageAttributes, len(elements))
	for _, e := range elements {
		name, a := e.Get("Name"), sqsqueue.MessageAttribute{DataType: e.Get("Value.DataType")}
		if _, typed := e.lookup("Value.DataType"); !typed {
			return nil, awserr.Errorf(awserr.ValidationError, "1 validation error detected: Value null at 'messageAttributes.%s.member.dataType' "+
				"failed to satisfy constraint: Member must not be null", name)
		}
		text := e.Get("Value.StringValue")
		if text != "" {
			a.StringValue = &text
		}
		if encoded := e.Get("Value.BinaryValue"); encoded != "" {
			if a.BinaryValue, err = base64.StdEncoding.DecodeString(encoded); err != nil {
				return nil, awserr.Errorf(awserr.ParameterValueInvalid, "The message attribute '%s' must be base64.", name)
			}
		}
		// Each is checked alone, because SNS does not limit their number to ten.
		if invalid, ok := errors.AsType[*awserr.Error](sqsqueue.MessageAttributes{name: a}.Check()); ok {
			return nil, &awserr.Error{Kind: awserr.ParameterValueInvalid, Message: invalid.Message}
		}
		if _, repeated := all[name]; repeated {
			return nil, awserr.Errorf(awserr.ParameterValueInvalid, "The message attribute '%s' is given twice.", name)
		}
		all[name] = a
	}
	return all, nil
}
