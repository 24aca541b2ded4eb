package rest

import (
	"math"
	"time"
	"unicode/utf8"

	"dms/facade/apierror"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/strictjson"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// maxValueDepth is how deeply a message's body or attributes may nest.
const maxValueDepth = 1000

// sendRequest is the parsed body of a send.
type sendRequest struct {
	messages  []domain.Message
	returnIDs bool
}

// parseSend parses the body of a send in one pass. Bodies and attributes are copied into the payloads byte for byte, which
// preserves very large numbers, duplicate fields and whitespace.
func parseSend(body []byte) (sendRequest, error) {
	var total int64
	req, err := parseMessages(body, domain.MaxBatch, func(_ domain.Message, size int) error {
		total += int64(size)
		return nil
	})
	if err == nil && total > domain.MaxMessageSize {
		return sendRequest{}, apierror.SendTooLarge(total)
	}
	return req, err
}

// parseMessages reads a send of at most limit messages, and passes each to check.
func parseMessages(body []byte, limit int, check func(m domain.Message, size int) error) (sendRequest, error) {
	var req sendRequest
	var given, seen bool
	returnID := func(r *strictjson.Reader, name string) (err error) {
		if seen {
			return errcode.Errorf(errcode.BadFields, "return_id and returnId are both given")
		}
		seen = true
		req.returnIDs, err = r.Bool(name)
		return err
	}
	err := decode.Body(body, decode.Fields{{"return_id", returnID}, {"returnId", returnID}, {"messages", func(r *strictjson.Reader, name string) error {
		given = true
		return r.Array(name, func(i int) error {
			if i == limit {
				return errcode.Errorf(errcode.BadRequest, "messages must have 1 to %d elements", limit)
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
		return sendRequest{}, decode.BodyError(err, errcode.BadMessageJSON, errcode.BadFields)
	case !given:
		return sendRequest{}, errcode.Errorf(errcode.BadFields, "messages is missing")
	case len(req.messages) == 0:
		return sendRequest{}, errcode.Errorf(errcode.BadRequest, "messages must have 1 to %d elements", limit)
	}
	return req, nil
}

// parseMessage reads one message. It also returns its size: the bytes of its body and attributes,
// without whitespace between values.
func parseMessage(r *strictjson.Reader) (m domain.Message, size int, err error) {
	var body, attributes []byte
	var seen bool
	names := [...]string{"body", "attributes", "tags", "group_key", "delay_time", "delayTime"}
	err = r.Object("a message", names[:], func(i int) (err error) {
		var n int
		switch names[i] {
		case "body":
			body, n, err = r.Raw(maxValueDepth)
		case "attributes":
			attributes, n, err = parseMessageAttributes(r)
		case "tags":
			m.MessageTags, err = parseMessageTags(r, names[i])
		case "group_key":
			m.GroupKey, err = parseGroupKey(r)
		default:
			if seen {
				return errcode.Errorf(errcode.BadFields, "delay_time and delayTime are both given")
			}
			seen = true
			m.Delay, err = parseDelay(r, names[i])
		}
		size += n
		return err
	})
	if err != nil {
		return domain.Message{}, 0, err
	}
	if body == nil {
		return domain.Message{}, 0, errcode.Errorf(errcode.BadFields, "a message has no body")
	}
	m.Payload = payload(body, attributes, m.GroupKey, m.MessageTags)
	return m, size, nil
}

// parseMessageAttributes reads the attributes of a message unchanged.
func parseMessageAttributes(r *strictjson.Reader) (raw []byte, size int, err error) {
	if r.EmptyArray() {
		return []byte(`{}`), len(`{}`), nil
	}
	if k := r.Kind(); k != strictjson.Object && k != strictjson.End {
		return nil, 0, errcode.Errorf(errcode.BadFields, "attributes must be an object, not %v", k)
	}
	return r.Raw(maxValueDepth)
}

// parseGroupKey reads a message's ordering key.
func parseGroupKey(r *strictjson.Reader) (string, error) {
	key, err := r.Text("group_key")
	if n := utf8.RuneCountInString(key); err == nil && (n < 1 || n > domain.MaxGroupKey) {
		err = errcode.Errorf(errcode.BadFields, "group_key must have 1 to %d characters", domain.MaxGroupKey)
	}
	return key, err
}

// parseDelay reads a delay in milliseconds. Some clients send fractions, which are truncated.
func parseDelay(r *strictjson.Reader, what string) (time.Duration, error) {
	ms, err := r.Float(what)
	if err != nil {
		return 0, err
	}
	if ms = math.Trunc(ms); ms < 0 || ms > float64(domain.MaxDelay.Milliseconds()) {
		return 0, errcode.Errorf(errcode.BadRequest, "%s must be 0 to %d milliseconds", what, domain.MaxDelay.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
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
	return parseMessages(body, domain.MaxBulkSend, func(m domain.Message, size int) error {
		switch {
		case size > domain.MaxMessageSize:
			return errcode.Errorf(errcode.MessageTooBig, "the message has %d bytes, more than the limit of %d", size, domain.MaxMessageSize)
		case len(m.Payload) > sendBody:
			return errcode.Errorf(errcode.MessageTooBig, "the message has %d bytes including whitespace, more than the limit of %d", len(m.Payload), sendBody)
		}
		return nil
	})
}
