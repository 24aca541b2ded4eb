package sns

import (
	"bytes"
	"cmp"

	"dms/facade/sqs"
	"dms/facade/strictjson"
)

const defaultBody = "default"

// splitBodies reads a message with one body per protocol. It returns the body for queues, and those that bodyFor needs in addition.
// It ignores values that are not strings.
func splitBodies(message string) (body string, others map[string]string, err error) {
	names, given := []string{defaultBody, queueProtocol, "http", "https"}, make(map[string]string)
	r := strictjson.NewReader([]byte(message))
	r.Lenient = true
	err = r.Object("Message", names, func(i int) (err error) {
		if r.Kind() == strictjson.String {
			given[names[i]], err = r.Text("Message")
		} else {
			_, _, err = r.Raw(strictjson.MaxDepth)
		}
		return err
	})
	fallback := given[defaultBody]
	if err != nil || r.End() != nil || fallback == "" {
		return "", nil, Invalid("Message", `MessageStructure "json" requires a JSON object with a non-empty string "default"`)
	}
	body, others = cmp.Or(given[queueProtocol], fallback), make(map[string]string)
	for _, name := range names[2:] {
		if text := cmp.Or(given[name], fallback); text != fallback {
			others[name] = text
		} else if fallback != body {
			others[defaultBody] = fallback
		}
	}
	if len(others) == 0 {
		return body, nil, nil
	}
	return body, others, nil
}

// bodyFor returns the body of a message for the protocol http or https.
func bodyFor(protocol string, c sqs.Content) string {
	return cmp.Or(c.Bodies[protocol], c.Bodies[defaultBody], c.Body)
}

// payloadFor returns a stored message with bodyFor as its body, so that a filter policy sees what the endpoint would get.
func payloadFor(protocol string, payload []byte) []byte {
	if !bytes.Contains(payload, []byte(sqs.StoredBodies)) {
		return payload
	}
	c, err := sqs.ReadContent(payload)
	if err != nil || c.Bodies == nil {
		return payload
	}
	if own, err := (sqs.Content{Body: bodyFor(protocol, c)}).Payload(); err == nil {
		return own
	}
	return payload
}
