package sqs

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"time"
)

const (
	largestBatch = 1 << 20
	longestGroup = 128
)

// TraceOf returns the trace from a request's headers, provided that it is text.
func TraceOf(h http.Header) string {
	if trace := h.Get("X-Amzn-Trace-Id"); len(trace) <= maxTrace && isText(trace) {
		return trace
	}
	return ""
}

// tooLong begins the error for a message that is too long. In a batch it has other words.
const tooLong, tooLongInBatch = "One or more parameters are invalid.", "One or more parameters cannot be validated."

// InBatch converts an error to its form in a batch response.
func InBatch(err error) error {
	own, ok := errors.AsType[*Error](err)
	if !ok {
		return err
	}
	return &Error{own.Kind, strings.Replace(own.Message, tooLong, tooLongInBatch, 1)}
}

// size is how many bytes of a message count.
func (in SendInput) size() int { return len(in.MessageBody) + in.MessageAttributes.Size() }

// Accept checks a message for a queue with these attributes, and returns the content to store and its delay.
func (a Attributes) Accept(in SendInput) (c Content, delay time.Duration, err error) {
	if err := CheckBody(in.MessageBody); err != nil {
		return c, 0, err
	}
	if err := in.MessageAttributes.Check(); err != nil {
		return c, 0, err
	}
	if limit := a.Number(MaximumMessageSize); in.size() > limit {
		return c, 0, Errorf(InvalidParameterValue, tooLong+" Reason: Message must be shorter than %d bytes.", limit)
	}
	c = Content{Body: in.MessageBody, Attributes: in.MessageAttributes}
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
		if name != TraceHeader || one.DataType != "String" || one.text() == "" || !isText(one.text()) {
			return c, 0, Errorf(InvalidParameterValue, "The message system attribute %.64q is invalid: only AWSTraceHeader can be given, as a String.", name)
		}
		if c.Trace = one.text(); len(c.Trace) > maxTrace {
			return c, 0, Errorf(InvalidParameterValue, "The message system attribute AWSTraceHeader must have at most %d bytes.", maxTrace)
		}
	}
	seconds, err := in.DelaySeconds.Within(DelaySeconds, 0, 900, a.Number(DelaySeconds))
	if err != nil {
		return c, 0, err
	}
	if a[FifoQueue] == "true" {
		return c, 0, a.checkFIFO(in, &c)
	}
	if c.DeduplicationID != "" {
		return c, 0, Errorf(InvalidParameterValue, "Value %s for parameter MessageDeduplicationId is invalid. Reason: The request includes a parameter that is not valid for this queue type.", c.DeduplicationID)
	}
	return c, time.Duration(seconds) * time.Second, nil
}

// checkFIFO checks what a message for a FIFO queue needs, and gives it an id if the queue derives one from its body.
func (a Attributes) checkFIFO(in SendInput, c *Content) error {
	if c.GroupID == "" {
		return Errorf(MissingParameter, "The request must contain the parameter MessageGroupId.")
	}
	if in.DelaySeconds != nil && *in.DelaySeconds != 0 {
		return Errorf(InvalidParameterValue, "Value %d for parameter DelaySeconds is invalid. Reason: The request include parameter that is not valid for this queue type.", *in.DelaySeconds)
	}
	if c.DeduplicationID != "" {
		return nil
	}
	if a[ContentDedupe] != "true" {
		return Errorf(InvalidParameterValue, "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
	}
	sum := sha256.Sum256([]byte(in.MessageBody))
	c.DeduplicationID = hex.EncodeToString(sum[:])
	return nil
}

// checkID checks an id of letters, digits and punctuation.
func checkID(parameter, id string) error {
	if id == "" || len(id) > longestGroup || strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return Errorf(InvalidParameterValue, "Value %s for parameter %s is invalid. Reason: %s can only include alphanumeric and punctuation characters. 1 to 128 in length.", id, parameter, parameter)
	}
	return nil
}

// CheckEntries rejects a batch of messages as a whole.
func (a Attributes) CheckEntries(all []SendInput) error {
	size := 0
	for _, in := range all {
		size += in.size()
		if a[FifoQueue] != "true" {
			continue
		}
		if in.MessageGroupID == nil {
			return Errorf(InvalidParameterValue, "The request must contain the parameter MessageGroupId.")
		}
		if in.DeduplicationID == nil && a[ContentDedupe] != "true" {
			return Errorf(InvalidParameterValue, "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
		}
	}
	if size > largestBatch {
		return Errorf(BatchRequestTooLong, "Batch requests cannot be longer than %d bytes. You have sent %d bytes.", largestBatch, size)
	}
	return nil
}
