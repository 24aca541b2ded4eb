package facade

import (
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"dms/facade/strictjson"
	"dms/mapping/dms"
)

// maxValueDepth is how deeply a message's body or attributes may nest.
const maxValueDepth = 1000

// sendRequest is what a send needs of its body.
type sendRequest struct {
	messages  []dms.Message
	returnIDs bool
}

// parseSend reads the body of a send in one pass. Bodies and attributes go into the payloads byte
// for byte. So very large numbers, repeated members and white space are kept.
func parseSend(body []byte) (sendRequest, error) {
	var total int64
	req, err := parseMessages(body, dms.MaxBatch, func(_ dms.Message, size int) error {
		total += int64(size)
		return nil
	})
	if err == nil && total > dms.MaxMessageSize {
		return sendRequest{}, messageTooBig(total)
	}
	return req, err
}

// parseMessages reads a send of at most limit messages, and passes each to check.
func parseMessages(body []byte, limit int, check func(m dms.Message, size int) error) (sendRequest, error) {
	var req sendRequest
	var given, spelled bool
	returnID := func(r *strictjson.Reader, name string) (err error) {
		if spelled {
			return dms.Errorf(dms.BadFields, "return_id and returnId are both given")
		}
		spelled = true
		req.returnIDs, err = r.Bool(name)
		return err
	}
	err := parseBody(body, members{{"return_id", returnID}, {"returnId", returnID}, {"messages", func(r *strictjson.Reader, name string) error {
		given = true
		return r.Array(name, func(i int) error {
			if i == limit {
				return dms.Errorf(dms.BadRequest, "messages must have 1 to %d elements", limit)
			}
			m, n, err := parseMessage(r)
			if err != nil {
				return err
			}
			req.messages = append(req.messages, m)
			return check(m, n)
		})
	}}})
	switch {
	case err != nil:
		return sendRequest{}, bodyError(err, dms.BadMessageJSON, dms.BadFields)
	case !given:
		return sendRequest{}, dms.Errorf(dms.BadFields, "messages is missing")
	case len(req.messages) == 0:
		return sendRequest{}, dms.Errorf(dms.BadRequest, "messages must have 1 to %d elements", limit)
	}
	return req, nil
}

// messageTooBig refuses messages by their size in bytes, 0 if it is not known.
func messageTooBig(size int64) error {
	if size == 0 {
		return dms.Errorf(dms.MessageTooBig, "the messages are larger than the limit of %d bytes", dms.MaxMessageSize)
	}
	return dms.Errorf(dms.MessageTooBig, "the size of the messages is %d bytes, larger than the limit of %d bytes", size, dms.MaxMessageSize)
}

// parseMessage reads one message. It also returns its size: the bytes of its body and attributes,
// without white space between values.
func parseMessage(r *strictjson.Reader) (m dms.Message, size int, err error) {
	var body, attributes []byte
	var spelled bool
	names := [...]string{"body", "attributes", "tags", "group_key", "delay_time", "delayTime"}
	err = r.Object("a message", names[:], func(i int) (err error) {
		var n int
		switch names[i] {
		case "body":
			body, n, err = r.Raw(maxValueDepth)
		case "attributes":
			attributes, n, err = parseOwnAttributes(r)
		case "tags":
			m.Labels, err = parseLabels(r, names[i])
		case "group_key":
			m.GroupKey, err = parseGroupKey(r)
		default:
			if spelled {
				return dms.Errorf(dms.BadFields, "delay_time and delayTime are both given")
			}
			spelled = true
			m.Delay, err = parseDelay(r, names[i])
		}
		size += n
		return err
	})
	if err != nil {
		return dms.Message{}, 0, err
	}
	if body == nil {
		return dms.Message{}, 0, dms.Errorf(dms.BadFields, "a message has no body")
	}
	m.Payload = payload(body, attributes, m.GroupKey, m.Labels)
	return m, size, nil
}

// parseOwnAttributes reads the attributes of a message as they are.
func parseOwnAttributes(r *strictjson.Reader) (raw []byte, size int, err error) {
	if r.EmptyArray() {
		return []byte(`{}`), len(`{}`), nil
	}
	if k := r.Kind(); k != strictjson.Object && k != strictjson.End {
		return nil, 0, dms.Errorf(dms.BadFields, "attributes must be an object, not %v", k)
	}
	return r.Raw(maxValueDepth)
}

// parseGroupKey reads the key of messages that belong together.
func parseGroupKey(r *strictjson.Reader) (string, error) {
	key, err := r.Text("group_key")
	if n := utf8.RuneCountInString(key); err == nil && (n < 1 || n > dms.MaxGroupKey) {
		err = dms.Errorf(dms.BadFields, "group_key must have 1 to %d characters", dms.MaxGroupKey)
	}
	return key, err
}

// maxLabelElements limits a list of message tags before duplicates are removed.
const maxLabelElements = 100

// parseLabels reads the tags of a message. A repeated tag counts once.
func parseLabels(r *strictjson.Reader, name string) ([]string, error) {
	var labels []string
	err := r.Array(name, func(i int) error {
		if i == maxLabelElements {
			return dms.Errorf(dms.BadLabel, "%s must have at most %d elements, including repeated ones", name, maxLabelElements)
		}
		label, err := r.Text("a tag")
		if err != nil {
			return err
		}
		labels, err = addLabel(labels, label)
		return err
	})
	return labels, err
}

// addLabel adds a valid label, if it is new, to at most two others.
func addLabel(labels []string, label string) ([]string, error) {
	if err := dms.ValidateLabel(label); err != nil {
		return nil, err
	}
	if slices.Contains(labels, label) {
		return labels, nil
	}
	if len(labels) == dms.MaxLabels {
		return nil, dms.Errorf(dms.BadLabel, "at most %d tags may be given", dms.MaxLabels)
	}
	return append(labels, label), nil
}

// parseDelay reads a delay in milliseconds. Some clients send fractions, which are cut off.
func parseDelay(r *strictjson.Reader, what string) (time.Duration, error) {
	ms, err := r.Float(what)
	if err != nil {
		return 0, err
	}
	if ms = math.Trunc(ms); ms < 0 || ms > float64(dms.MaxDelay.Milliseconds()) {
		return 0, dms.Errorf(dms.BadRequest, "%s must be 0 to %d milliseconds", what, dms.MaxDelay.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// payload writes the message as consumers will get it; see dms.Message.
func payload(body, attributes []byte, key string, labels []string) []byte {
	n := len(`{"body":,"attributes":,"group_key":"","tags":[]}`) + len(body) + len(attributes) + len(key)
	for _, l := range labels {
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
		p = appendString(p, key)
	}
	if len(labels) > 0 {
		p = append(p, labelsStart...)
		for i, l := range labels {
			if i > 0 {
				p = append(p, `","`...)
			}
			p = append(p, l...)
		}
		p = append(p, labelsEnd[:2]...)
	}
	return append(p, '}')
}
