package expression

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"

	"cel.dev/cel-go/common/types"
)

var variables = map[string]*types.Type{
	"body": types.DynType, "attributes": types.NewMapType(types.StringType, types.DynType), "labels": types.NewListType(types.StringType),
	"group_key": types.StringType, "id": types.StringType, "sequence": types.IntType, "sent": types.TimestampType, "size": types.IntType,
	"reason": types.StringType, "cause": types.StringType,
}

func variableNames() string { return strings.Join(slices.Sorted(maps.Keys(variables)), ", ") }

// Message holds the values of the variables.
type Message struct {
	Body         json.RawMessage
	Attributes   map[string]json.RawMessage
	MessageTags  []string
	GroupKey, ID string
	Sequence     uint64
	Sent         time.Time
	Size         int
	Reason       string
	Unnumbered   bool // Sequence is unknown, so an expression that needs it fails
}

// Evaluate returns an error only if the context ends. With explain, the verdict also gives the reason for a mismatch.
func (p *Program) Evaluate(ctx context.Context, m Message, explain bool) (v domain.Verdict, err error) {
	defer func() {
		if recover() != nil { // a function of the library must not end the node
			v, err = domain.Verdict{Failed: true, Reason: "internal error"}, nil
		}
	}()
	e := &evaluation{Meter: domain.NewMeter(ctx), program: p, message: m, values: make(map[string]any), locals: make([]any, p.slots)}
	result := e.condition(p.root)
	if _, failed := result.(*failure); failed && e.bodyText != nil && e.withTextBody(p.root) == true {
		result = true
	}
	f, failed := result.(*failure)
	switch {
	case e.Err() != nil || result == true || !explain && (!failed || f.missing):
		return e.Conclude(domain.Verdict{Matches: result == true})
	case failed:
		return domain.Verdict{Failed: !f.missing, Reason: p.describe(f)}, nil
	}
	return domain.Verdict{Reason: e.whyFalse(p.root)}, nil
}

// withTextBody evaluates a condition without decoding the JSON in a string body.
func (e *evaluation) withTextBody(n *node) any {
	e.values["body"], e.bodyText = e.bodyText, nil
	return e.condition(n)
}

// variable decodes each variable at its first use. That takes linear time, so it is not charged.
func (e *evaluation) variable(name string) any {
	value, known := e.values[name]
	if !known {
		value = e.decodeVariable(name)
		e.values[name] = value
	}
	return value
}

func (e *evaluation) decodeVariable(name string) any {
	switch m := &e.message; name {
	case "body":
		body := decode(m.Body)
		if text, ok := body.(string); ok && e.program.structured && json.Valid([]byte(text)) { // SQS bodies are always strings
			e.bodyText, body = text, decode([]byte(text))
		}
		return body
	case "attributes":
		return decodeAttributes(m.Attributes)
	case "labels":
		tags := make([]any, len(m.MessageTags))
		for i, label := range m.MessageTags {
			tags[i] = label
		}
		return tags
	case "group_key":
		return m.GroupKey
	case "id":
		return m.ID
	case "sequence":
		return int64(m.Sequence)
	case "sent":
		return types.Timestamp{Time: m.Sent}
	case "size":
		return int64(m.Size)
	case "reason":
		return m.Reason
	}
	return domain.CauseOf(e.message.Reason)
}

// attributeTypes is the attribute in which the SQS and SNS APIs store the data types of the others.
const attributeTypes = "AWS.Types"

func decodeAttributes(raw map[string]json.RawMessage) map[string]any {
	attributes := make(map[string]any, len(raw))
	for name, value := range raw {
		attributes[name] = decode(value)
	}
	declared, _ := attributes[attributeTypes].(map[string]any)
	for name, dataType := range declared {
		dataType, _ := dataType.(string)
		if text, ok := attributes[name].(string); ok && strings.HasPrefix(dataType, "Number") && strings.Trim(text, "0123456789+-.eE") == "" {
			attributes[name] = numberAttribute(text)
		}
	}
	return attributes
}

// decode leaves numbers as json.Number, so that an expression pays only for those that it reads.
func decode(raw []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}
