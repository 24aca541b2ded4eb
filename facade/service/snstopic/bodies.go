package snstopic

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"
)

const defaultBody = "default"

// SplitBodies returns the queue body of a per-protocol message, and the others that bodyFor needs. It ignores non-string values.
func SplitBodies(message string) (body string, others map[string]string, err error) {
	var texts struct {
		Default onlyString `json:"default"`
		Queue   onlyString `json:"sqs"`
		HTTP    onlyString `json:"http"`
		HTTPS   onlyString `json:"https"`
	}
	err = json.Unmarshal([]byte(message), &texts, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	fallback := string(texts.Default)
	if err != nil || fallback == "" {
		return "", nil, awserr.Invalid("Message", `MessageStructure "json" requires a JSON object with a non-empty string "default"`)
	}
	body, others = cmp.Or(string(texts.Queue), fallback), make(map[string]string)
	for name, given := range map[string]onlyString{"http": texts.HTTP, "https": texts.HTTPS} {
		if text := cmp.Or(string(given), fallback); text != fallback {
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

// onlyString decodes a JSON string, and ignores any other value.
type onlyString string

func (s *onlyString) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '"' {
		return d.SkipValue()
	}
	return json.UnmarshalDecode(d, (*string)(s))
}

// bodyFor returns the body of a message for the protocol http or https.
func bodyFor(protocol string, c sqsqueue.Content) string {
	return cmp.Or(c.Bodies[protocol], c.Bodies[defaultBody], c.Body)
}

// payloadFor returns a stored message with bodyFor as its body, so that a filter policy sees what the endpoint would get.
func payloadFor(protocol string, payload []byte) []byte {
	if !bytes.Contains(payload, []byte(sqsqueue.StoredBodies)) {
		return payload
	}
	c, err := sqsqueue.ReadContent(payload)
	if err != nil || c.Bodies == nil {
		return payload
	}
	if own, err := (sqsqueue.Content{Body: bodyFor(protocol, c)}).Payload(); err == nil {
		return own
	}
	return payload
}
