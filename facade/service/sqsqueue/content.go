package sqsqueue

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"strings"

	"dms/tenancy/base/errcode"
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

// IsID reports whether a text is valid as a deduplication, group or attempt ID: 1 to 128 letters, digits and punctuation marks.
func IsID(id string) bool {
	return id != "" && len(id) <= 128 && !strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' })
}

// WithDeduplicationID adds the ID to a REST message's attributes, a valid JSON object or nil, and preserves their bytes.
func WithDeduplicationID(attributes []byte, id string) []byte {
	out := []byte("{")
	if len(attributes) > 0 {
		if fields := attributes[1 : len(attributes)-1]; len(bytes.TrimSpace(fields)) > 0 {
			out = append(append(out, fields...), ',')
		}
	}
	out, _ = jsontext.AppendQuote(append(out, `"`+storedDuplication+`":`...), id) // an ID is ASCII
	return append(out, '}')
}

// CheckAttributes validates the attributes of a REST message, which are a valid JSON object. No queue accepts a missing, repeated
// or reserved name. notSQS is why SQS and SNS clients could not have sent them, apart from their number.
func CheckAttributes(attributes []byte) (notSQS, err error) {
	all := make(map[string]jsontext.Value)
	d := jsontext.NewDecoder(bytes.NewBuffer(attributes), storedOptions)
	for _, _ = d.ReadToken(); d.PeekKind() == '"'; {
		token, _ := d.ReadToken()
		name := token.String()
		if name == "" || all[name] != nil {
			return nil, errcode.Errorf(errcode.BadFields, "the attribute name %.64q is empty or given twice", name)
		}
		if IsReserved(name) {
			return nil, errcode.Errorf(errcode.BadFields, "the attribute name %.64q has the reserved prefix DMS.; schedule a message with delay_time or deliver_at", name)
		}
		value, _ := d.ReadValue()
		all[name] = value.Clone()
	}
	types := typesOf(all)
	for name, raw := range all {
		if strings.HasPrefix(name, ownAttributes) {
			continue
		}
		a := readAttribute(types[name], raw)
		a.DataType = cmp.Or(types[name], a.DataType) // a Binary value that is not base64 is read as a String
		if notSQS = cmp.Or(checkAttributeName(name), a.check(name)); notSQS != nil {
			break
		}
	}
	return notSQS, nil
}

func typesOf(attributes map[string]jsontext.Value) (types map[string]string) {
	if raw, ok := attributes[storedTypes]; ok {
		_ = json.Unmarshal(raw, &types, storedOptions) // a REST client may have written anything there
	}
	return types
}

// Payload is the message as it is stored.
func (c Content) Payload() ([]byte, error) { return c.payload(c.Body) }

// ObjectPayload is Payload for a JSON object, which it stores without escapes. SQS clients receive the same text.
func (c Content) ObjectPayload() ([]byte, error) { return c.payload(jsontext.Value(c.Body)) }

// storedOptions accept what a REST client may have sent in a body or an attribute: repeated names, and half of a surrogate pair.
var storedOptions = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true), jsontext.PreserveRawStrings(true), json.Deterministic(true))

func (c Content) payload(body any) ([]byte, error) {
	stored := struct {
		Body       any            `json:"body"`
		Attributes map[string]any `json:"attributes,omitzero"`
		GroupKey   string         `json:"group_key,omitzero"`
	}{Body: body, GroupKey: c.GroupID}
	if len(c.Attributes) > 0 || len(c.Bodies) > 0 || c.Trace != "" || c.DeduplicationID != "" || c.Subject != "" {
		stored.Attributes = c.storedAttributes()
	}
	return json.Marshal(&stored, storedOptions)
}

func (c Content) storedAttributes() map[string]any {
	attributes, types := make(map[string]any, len(c.Attributes)), make(map[string]string)
	for name, a := range c.Attributes {
		if attributes[name] = a.Text(); a.DataType != "String" {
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

// ReadContent reads a stored message. SQS clients get a REST message's JSON body and attribute values as text.
func ReadContent(payload []byte) (c Content, err error) {
	var stored struct {
		Body       storedText                `json:"body"`
		GroupKey   storedText                `json:"group_key"`
		Attributes map[string]jsontext.Value `json:"attributes"`
	}
	if err := json.Unmarshal(payload, &stored, storedOptions); err != nil {
		return c, err
	}
	types := typesOf(stored.Attributes)
	c = Content{
		Body: string(stored.Body), GroupID: string(stored.GroupKey), Attributes: make(MessageAttributes),
		Trace: textOf(stored.Attributes[storedTrace]), DeduplicationID: textOf(stored.Attributes[storedDuplication]),
		Subject: textOf(stored.Attributes[storedSubject]),
	}
	if raw, ok := stored.Attributes[StoredBodies]; ok {
		c.Bodies = readBodies(raw)
	}
	maps.DeleteFunc(stored.Attributes, func(name string, _ jsontext.Value) bool { return strings.HasPrefix(name, ownAttributes) })
	for name, raw := range stored.Attributes {
		c.Attributes[name] = readAttribute(types[name], raw)
	}
	return c, nil
}

// readBodies ignores everything but the texts of known protocols, because a REST client may have written anything there.
func readBodies(raw jsontext.Value) map[string]string {
	var texts struct{ Default, HTTP, HTTPS string }
	_ = json.Unmarshal(raw, &texts, storedOptions, json.MatchCaseInsensitiveNames(true))
	bodies := map[string]string{"default": texts.Default, "http": texts.HTTP, "https": texts.HTTPS}
	maps.DeleteFunc(bodies, func(_, text string) bool { return text == "" })
	return bodies
}

func readAttribute(kind string, raw jsontext.Value) MessageAttribute {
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

// textOf returns the text of a JSON string, and any other JSON unchanged.
func textOf(raw jsontext.Value) string {
	if raw.Kind() != '"' {
		return string(raw)
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1])
	}
	text, _ := jsontext.AppendUnquote(make([]byte, 0, len(raw)), raw) // half of a surrogate pair becomes U+FFFD
	return string(text)
}

// storedText decodes with textOf, without first copying the value. null is the empty text.
type storedText string

func (t *storedText) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	if err == nil && raw.Kind() != 'n' {
		*t = storedText(textOf(raw))
	}
	return err
}
