package sns

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dms/facade/sqs"
)

const (
	maxSubject = 100 // characters
	maxID      = 128 // bytes of a message group ID or a deduplication ID
)

// Entry is a validated message.
type Entry struct {
	ID      string // within a batch
	Content sqs.Content
	Err     error // why the entry fails, although the rest of its batch is published
}

// ParseBatch returns the messages of PublishBatch. As in SNS, an invalid subject fails its entry, and any other error fails the batch.
func (t Topic) ParseBatch(f Form) ([]Entry, error) {
	forms, err := f.elements("PublishBatchRequestEntries")
	if err != nil {
		return nil, err
	}
	if err := sqs.CheckBatch(forms, func(f Form) string { return f.Get("Id") }); err != nil {
		return nil, err
	}
	entries, size := make([]Entry, len(forms)), 0
	for i, f := range forms {
		attributes, err := f.messageAttributes()
		if err != nil {
			return nil, err
		}
		if size += f.messageSize(attributes); size > t.maxMessage() {
			return nil, sqs.Errorf(sqs.BatchRequestTooLong, "The messages of a batch must have at most %d bytes in total, the topic's %s.", t.maxMessage(), sqs.MaximumMessageSize)
		}
		if entries[i], err = t.parseEntry(f, attributes); err != nil {
			return nil, err
		}
		entries[i].ID = f.Get("Id")
	}
	return entries, nil
}

// ParseMessage returns the message of Publish.
func (t Topic) ParseMessage(f Form) (Entry, error) {
	attributes, err := f.messageAttributes()
	if err != nil {
		return Entry{}, err
	}
	if f.messageSize(attributes) > t.maxMessage() {
		return Entry{}, Invalid("Message", "Message too long: the topic's %s is %d bytes, including attributes", sqs.MaximumMessageSize, t.maxMessage())
	}
	entry, err := t.parseEntry(f, attributes)
	return entry, cmp.Or(err, entry.Err)
}

func (f Form) messageSize(attributes sqs.MessageAttributes) int {
	return len(f.Get("Message")) + attributes.Size()
}

func (t Topic) parseEntry(f Form, attributes sqs.MessageAttributes) (e Entry, err error) {
	subject, hasSubject := f.lookup("Subject")
	c := sqs.Content{Body: f.Get("Message"), Subject: subject, Attributes: attributes}
	switch {
	case c.Body == "":
		return Entry{}, Invalid("Message", "Empty message")
	case !utf8.ValidString(c.Body):
		return Entry{}, Invalid("Message", "must be UTF-8")
	case hasSubject && !validSubject(subject):
		e.Err = Invalid("Subject", "must have 1 to %d characters, and no control characters", maxSubject)
	}
	if err := t.setIDs(&c, f); err != nil {
		return Entry{}, err
	}
	if f.Get("MessageStructure") == "json" { // SNS ignores other values, and clients send "string"
		c.Body, c.Bodies, err = splitBodies(c.Body)
	}
	e.Content = c
	return e, err
}

func validSubject(s string) bool {
	return s != "" && utf8.RuneCountInString(s) <= maxSubject && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// setIDs sets the message group ID and the deduplication ID.
func (t Topic) setIDs(c *sqs.Content, f Form) (err error) {
	const group, deduplication = "MessageGroupId", "MessageDeduplicationId"
	if c.GroupID, err = f.id(group); err != nil {
		return err
	}
	if c.DeduplicationID, err = f.id(deduplication); err != nil {
		return err
	}
	switch {
	case !t.FIFO() && c.DeduplicationID != "":
		return Invalid(deduplication, "valid only for FIFO topics")
	case t.FIFO() && c.GroupID == "":
		return Invalid(group, "required for FIFO topics")
	case t.FIFO() && c.DeduplicationID == "":
		if t.Attributes[contentDedupe] != "true" {
			return Invalid(deduplication, "required unless the topic has %s enabled", contentDedupe)
		}
		sum := sha256.Sum256([]byte(c.Body))
		c.DeduplicationID = hex.EncodeToString(sum[:])
	}
	return nil
}

func (f Form) id(name string) (string, error) {
	id, given := f.lookup(name)
	if given && (id == "" || len(id) > maxID || strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' })) {
		return "", Invalid(name, "must have 1 to %d ASCII letters, digits or punctuation marks", maxID)
	}
	return id, nil
}

// DeduplicationKey is equal for the messages that a FIFO topic treats as duplicates.
func (t Topic) DeduplicationKey(c sqs.Content) string {
	if t.Attributes[throughputScope] == "MessageGroup" {
		return c.DeduplicationID + " " + c.GroupID
	}
	return c.DeduplicationID
}

func (f Form) messageAttributes() (sqs.MessageAttributes, error) {
	elements, err := f.elements("MessageAttributes")
	if len(elements) == 0 {
		return nil, err
	}
	all := make(sqs.MessageAttributes, len(elements))
	for _, e := range elements {
		name, a := e.Get("Name"), sqs.MessageAttribute{DataType: e.Get("Value.DataType")}
		if _, typed := e.lookup("Value.DataType"); !typed {
			return nil, sqs.Errorf(ValidationError, "1 validation error detected: Value null at 'messageAttributes.%s.member.dataType' "+
				"failed to satisfy constraint: Member must not be null", name)
		}
		text := e.Get("Value.StringValue")
		if text != "" {
			a.StringValue = &text
		}
		if encoded := e.Get("Value.BinaryValue"); encoded != "" {
			if a.BinaryValue, err = base64.StdEncoding.DecodeString(encoded); err != nil {
				return nil, sqs.Errorf(ParameterValueInvalid, "The message attribute '%s' must be base64.", name)
			}
		}
		// Each is checked alone, because SNS does not limit their number to ten.
		if invalid, ok := errors.AsType[*sqs.Error](sqs.MessageAttributes{name: a}.Check()); ok {
			return nil, &sqs.Error{Kind: ParameterValueInvalid, Message: invalid.Message}
		}
		if strings.HasPrefix(a.DataType, "Number") && !isNumber(text) {
			return nil, sqs.Errorf(ParameterValueInvalid, "Could not cast message attribute '%s' value to number.", name)
		}
		if _, repeated := all[name]; repeated {
			return nil, sqs.Errorf(ParameterValueInvalid, "The message attribute '%s' is given twice.", name)
		}
		all[name] = a
	}
	return all, nil
}

// isNumber accepts finite decimal numbers. ParseFloat alone also accepts "NaN", "Inf" and hexadecimal.
func isNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && strings.Trim(text, "0123456789+-.eE") == ""
}
