package sqs

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"maps"
	"strings"
	"unicode/utf8"

	"dms/facade/jsonstring"
	"dms/facade/strictjson"
)

// Content is what SQS clients send and receive. It is stored as messages of the REST API are, so that both read each other's:
// the body is a string, and the attributes are fields. Information that these cannot express is in attributes whose
// names begin with "AWS.", which no client may use.
type Content struct {
	Body            string
	Attributes      MessageAttributes
	Trace           string // AWSTraceHeader
	GroupID         string
	DeduplicationID string
	Subject         string // of a message in an SNS topic
	// Bodies are the texts of such a message for subscribers other than queues, by protocol.
	Bodies map[string]string
}

const (
	ownAttributes     = "AWS."
	storedTypes       = ownAttributes + "Types" // of attributes that are not of the type String
	storedTrace       = ownAttributes + "TraceHeader"
	storedDuplication = ownAttributes + "MessageDeduplicationId"
	storedSubject     = ownAttributes + "Subject"
)

// StoredBodies is the attribute that stores Content.Bodies.
const StoredBodies = ownAttributes + "Bodies"

// Payload is the message as it is stored.
func (c Content) Payload() ([]byte, error) { return c.payload(appendText) }

// ObjectPayload is Payload for a body that is a JSON object. It stores the object itself, which needs no escapes. SQS clients
// receive the same text.
func (c Content) ObjectPayload() ([]byte, error) {
	return c.payload(func(to []byte, body string) []byte { return append(to, body...) })
}

func (c Content) payload(appendBody func([]byte, string) []byte) (out []byte, err error) {
	out = make([]byte, 0, len(c.Body)+c.Attributes.Size()+256)
	out = appendBody(append(out, `{"body":`...), c.Body)
	if len(c.Attributes) > 0 || len(c.Bodies) > 0 || c.Trace != "" || c.DeduplicationID != "" || c.Subject != "" {
		out, err = appendJSON(append(out, `,"attributes":`...), c.storedAttributes())
	}
	if c.GroupID != "" {
		out = appendText(append(out, `,"group_key":`...), c.GroupID)
	}
	return append(out, '}'), err
}

func (c Content) storedAttributes() map[string]any {
	attributes, types := make(map[string]any, len(c.Attributes)), make(map[string]string)
	for name, a := range c.Attributes {
		if attributes[name] = a.text(); a.DataType != "String" {
			types[name] = a.DataType
		}
		if a.BinaryValue != nil {
			attributes[name] = a.BinaryValue // as base64
		}
	}
	if len(types) > 0 {
		attributes[storedTypes] = types
	}
	if len(c.Bodies) > 0 {
		attributes[StoredBodies] = c.Bodies
	}
	for name, text := range map[string]string{storedTrace: c.Trace, storedDuplication: c.DeduplicationID, storedSubject: c.Subject} {
		if text != "" {
			attributes[name] = text
		}
	}
	return attributes
}

// appendText appends a JSON string. A text that needs no other escapes keeps U+2028 and U+2029 as they are.
func appendText(to []byte, text string) []byte {
	if strings.ContainsFunc(text[jsonstring.Plain(text):], func(r rune) bool { return r < ' ' || r == '"' || r == '\\' || r == utf8.RuneError }) {
		return jsonstring.Append(to, text)
	}
	return append(append(append(to, '"'), text...), '"')
}

// appendJSON leaves "<" and others as they are, since the body may be nearly as large as a message can be.
func appendJSON(to []byte, value any) ([]byte, error) {
	out := bytes.NewBuffer(to)
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
}

// ReadContent reads a stored message. One of the REST API may have any JSON as its body and as the values of attributes, which
// SQS clients get as text.
func ReadContent(payload []byte) (c Content, err error) {
	var stored struct {
		body, group json.RawMessage
		attributes  map[string]json.RawMessage
	}
	r := strictjson.NewReader(payload)
	r.Lenient = true
	if err := readMembers(r, member{"body", &stored.body}, member{"attributes", &stored.attributes}, member{"group_key", &stored.group}); err != nil {
		return c, err
	}
	types := make(map[string]string)
	if raw, ok := stored.attributes[storedTypes]; ok {
		_ = json.Unmarshal(raw, &types) // a REST client may have written anything there
	}
	c = Content{
		Body: textOf(stored.body), GroupID: textOf(stored.group), Attributes: make(MessageAttributes),
		Trace: textOf(stored.attributes[storedTrace]), DeduplicationID: textOf(stored.attributes[storedDuplication]),
		Subject: textOf(stored.attributes[storedSubject]),
	}
	if raw, ok := stored.attributes[StoredBodies]; ok {
		c.Bodies = readBodies(raw)
	}
	maps.DeleteFunc(stored.attributes, func(name string, _ json.RawMessage) bool { return strings.HasPrefix(name, ownAttributes) })
	for name, raw := range stored.attributes {
		c.Attributes[name] = readAttribute(types[name], raw)
	}
	return c, nil
}

// readBodies ignores everything but the texts of known protocols, because a REST client may have written anything there.
func readBodies(raw json.RawMessage) map[string]string {
	var texts struct{ Default, HTTP, HTTPS string }
	_ = json.Unmarshal(raw, &texts)
	bodies := map[string]string{"default": texts.Default, "http": texts.HTTP, "https": texts.HTTPS}
	maps.DeleteFunc(bodies, func(_, text string) bool { return text == "" })
	return bodies
}

func readAttribute(kind string, raw json.RawMessage) MessageAttribute {
	text := textOf(raw)
	if strings.HasPrefix(kind, "Binary") {
		if b, err := base64.StdEncoding.DecodeString(text); err == nil && len(b) > 0 {
			return MessageAttribute{DataType: kind, BinaryValue: b}
		}
		kind = ""
	}
	if kind == "" {
		kind = "String"
		if len(raw) > 0 && strings.ContainsRune("-0123456789", rune(raw[0])) {
			kind = "Number"
		}
	}
	return MessageAttribute{DataType: kind, StringValue: &text}
}

// textOf returns the text of a JSON string, and any other JSON unchanged. raw must be empty or have passed strictjson.
func textOf(raw json.RawMessage) string {
	if len(raw) > 0 && raw[0] == '"' {
		return jsonstring.Unquote(raw)
	}
	return string(raw)
}
