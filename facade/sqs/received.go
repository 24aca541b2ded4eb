package sqs

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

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
