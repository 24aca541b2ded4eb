package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
)

const expectedMessages = `expected {"body": ...} objects or the output of "aws sqs receive-message --output json"; ` +
	`to send each line as a body, use "dms message send"`

// sqsSystemAttributes are the names that ReceiveMessage returns under Attributes.
var sqsSystemAttributes = []string{
	"ApproximateFirstReceiveTimestamp", "ApproximateReceiveCount", sqsqueue.TraceHeader, "DeadLetterQueueSourceArn",
	"MessageDeduplicationId", "MessageGroupId", "SenderId", "SentTimestamp", "SequenceNumber",
}

// parseMessage reads a message of an export or of SQS. It rejects unknown fields, so that no data is dropped silently.
func parseMessage(text string) (m client.Message, err error) {
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &fields) != nil {
		return m, fmt.Errorf("a message must be a JSON object (%s)", expectedMessages)
	}
	if isSQSMessage(fields) {
		return parseSQSMessage(text)
	}
	if m, err = parseExportedMessage(text); err != nil {
		err = fmt.Errorf("%w (%s)", err, expectedMessages)
	}
	return m, err
}

// isSQSMessage must look into Attributes, because the field names of an export are accepted in any letter case.
func isSQSMessage(fields map[string]json.RawMessage) bool {
	var attributes map[string]json.RawMessage
	_ = json.Unmarshal(fields["Attributes"], &attributes) // an error shows when the message is parsed
	hasAny := func(object map[string]json.RawMessage, names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return object[name] != nil })
	}
	return hasAny(fields, "MessageId", "ReceiptHandle", "MD5OfBody", "MessageAttributes") || hasAny(attributes, sqsSystemAttributes...)
}

func decodeStrictly(text string, into any) error {
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("unexpected %s in %s", e.Value, cmp.Or(strings.ToLower(e.Field), "the message"))
	}
	return err
}

func parseExportedMessage(text string) (client.Message, error) {
	var line struct {
		Body         json.RawMessage
		Attributes   map[string]json.RawMessage
		Tags, Labels []string
		GroupKey     string    `json:"group_key"`
		Delay        *uint64   `json:"delay_time"`
		Due          time.Time // of a listed delayed message

		ID, Sequence, Sent, Size, State, Dead, Failures json.RawMessage // ignored
		Until                                           json.RawMessage `json:"leased_until"`
	}
	if err := decodeStrictly(text, &line); err != nil {
		return client.Message{}, err
	}
	if line.Body == nil || string(line.Body) == "null" {
		return client.Message{}, errors.New(`"body" is missing`)
	}
	delay := time.Duration(min(api.Value(line.Delay), 1<<40)) * time.Millisecond
	if !line.Due.IsZero() {
		delay = max(time.Until(line.Due), 0)
	}
	if line.Size != nil { // a list indents its bodies
		var compact bytes.Buffer
		_ = json.Compact(&compact, line.Body) // it has been decoded
		line.Body = compact.Bytes()
	}
	return client.Message{
		Body: line.Body, Attributes: anyValues(line.Attributes), MessageTags: append(line.Tags, line.Labels...),
		GroupKey: line.GroupKey, Delay: delay, NoDelay: line.Delay != nil || !line.Due.IsZero(),
	}, nil
}

// parseSQSMessage returns the message that SendMessage would have stored.
func parseSQSMessage(text string) (client.Message, error) {
	var in struct {
		Body              *string
		Attributes        map[string]string
		MessageAttributes map[string]struct {
			DataType                           string
			StringValue                        *string
			BinaryValue                        []byte
			StringListValues, BinaryListValues []string // SQS does not implement them
		}

		MessageID, ReceiptHandle, MD5OfBody, MD5OfMessageAttributes json.RawMessage // ignored
	}
	if err := decodeStrictly(text, &in); err != nil {
		return client.Message{}, fmt.Errorf("invalid SQS message: %w", err)
	}
	if in.Body == nil {
		return client.Message{}, errors.New(`invalid SQS message: "Body" is missing`)
	}
	for _, name := range slices.Sorted(maps.Keys(in.Attributes)) {
		if in.MessageID == nil && !slices.Contains(sqsSystemAttributes, name) { // with an ID, SQS has written it
			return client.Message{}, fmt.Errorf(`invalid SQS message: %q is not a system attribute: move it to "MessageAttributes"`, name)
		}
	}
	c := sqsqueue.Content{
		Body: *in.Body, Attributes: make(sqsqueue.MessageAttributes), Trace: in.Attributes[sqsqueue.TraceHeader],
		GroupID: in.Attributes["MessageGroupId"], DeduplicationID: in.Attributes["MessageDeduplicationId"],
	}
	for name, a := range in.MessageAttributes {
		kind, _, _ := strings.Cut(a.DataType, ".")
		valid := kind == "Binary" && a.BinaryValue != nil && a.StringValue == nil ||
			(kind == "String" || kind == "Number") && a.StringValue != nil && a.BinaryValue == nil
		if !valid || len(a.StringListValues)+len(a.BinaryListValues) > 0 {
			return client.Message{}, fmt.Errorf("invalid SQS message: attribute %q needs the DataType String or Number and a StringValue, "+
				"or Binary and a BinaryValue", name)
		}
		c.Attributes[name] = sqsqueue.MessageAttribute{DataType: a.DataType, StringValue: a.StringValue, BinaryValue: a.BinaryValue}
	}
	stored, err := c.Payload()
	if err != nil {
		return client.Message{}, err
	}
	return parseExportedMessage(string(stored))
}

func anyValues(raw map[string]json.RawMessage) map[string]any {
	values := make(map[string]any, len(raw))
	for name, value := range raw {
		values[name] = value
	}
	return values
}
