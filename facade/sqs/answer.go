package sqs

import (
	"encoding/xml"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"
)

// Responses are written from one description: the JSON protocol has the lists and maps by their names, the Query protocol has their
// elements one after the other. Empty values are omitted.

// Attributes are named texts.
type Attributes map[string]string

// MarshalXML implements xml.Marshaler.
func (a Attributes) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	return encodeMap(e, start, a, "Name")
}

// Tags are named texts whose names are called keys.
type Tags map[string]string

// MarshalXML implements xml.Marshaler.
func (t Tags) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	return encodeMap(e, start, t, "Key")
}

// MessageAttribute is a typed attribute of a message.
type MessageAttribute struct {
	DataType    string  `json:"DataType" xml:"DataType"`
	StringValue *string `json:"StringValue,omitempty" xml:"StringValue,omitempty"`
	BinaryValue []byte  `json:"BinaryValue,omitempty" xml:"-"`
}

// MarshalXML implements xml.Marshaler, since binary values are base64 there, too.
func (a MessageAttribute) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	type plain MessageAttribute
	return e.EncodeElement(struct {
		plain
		Binary base64Text `xml:"BinaryValue,omitempty"`
	}{plain(a), a.BinaryValue}, start)
}

// MessageAttributes are those of one message.
type MessageAttributes map[string]MessageAttribute

// MarshalXML implements xml.Marshaler.
func (a MessageAttributes) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	return encodeMap(e, start, a, "Name")
}

// encodeMap writes an element with a name and a value for each entry.
func encodeMap[V any](e *xml.Encoder, start xml.StartElement, all map[string]V, key string) error {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := e.EncodeToken(start); err != nil {
			return err
		}
		if err := e.EncodeElement(name, xml.StartElement{Name: xml.Name{Local: key}}); err != nil {
			return err
		}
		if err := e.EncodeElement(all[name], xml.StartElement{Name: xml.Name{Local: "Value"}}); err != nil {
			return err
		}
		if err := e.EncodeToken(start.End()); err != nil {
			return err
		}
	}
	return nil
}

// Write responds with the result of an action; nil is none.
func (r Request) Write(w http.ResponseWriter, result any, requestID string) error {
	w.Header().Set(requestHeader, requestID)
	if r.JSON {
		if result == nil {
			result = struct{}{}
		}
		return r.write(w, http.StatusOK, result)
	}
	return writeXML(w, http.StatusOK, xmlResponse{namespaceOf(r.Version), r.Action, result, requestID})
}

type xmlResponse struct {
	namespace string
	action    string
	result    any
	requestID string
}

// MarshalXML implements xml.Marshaler: the names of elements derive from the action.
func (a xmlResponse) MarshalXML(e *xml.Encoder, _ xml.StartElement) error {
	root := xml.StartElement{Name: xml.Name{Local: a.action + "Response"}, Attr: []xml.Attr{{Name: xml.Name{Local: "xmlns"}, Value: a.namespace}}}
	if err := e.EncodeToken(root); err != nil {
		return err
	}
	if a.result != nil {
		if err := e.EncodeElement(a.result, xml.StartElement{Name: xml.Name{Local: a.action + "Result"}}); err != nil {
			return err
		}
	}
	metadata := struct {
		RequestID string `xml:"RequestId"`
	}{a.requestID}
	if err := e.EncodeElement(metadata, xml.StartElement{Name: xml.Name{Local: "ResponseMetadata"}}); err != nil {
		return err
	}
	return e.EncodeToken(root.End())
}

// Received returns the body and the selected attributes of a message as the request's protocol delivers them, with their digests.
// Messages from the REST and SNS APIs can contain characters that XML cannot carry. Those are replaced before the digests are computed.
func (r Request) Received(c Content, attributeNames []string) ReceivedMessage {
	carried := xmlText
	if r.JSON {
		carried = jsonText
	}
	m := ReceivedMessage{Body: carried(c.Body), MessageAttributes: make(MessageAttributes)}
	m.MD5OfBody = BodyMD5(m.Body)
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
		if forbiddenInXML(r) {
			return utf8.RuneError
		}
		return r
	}, s)
}
