package sns

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"dms/facade/sqs"
)

const (
	scopeAttributes = "MessageAttributes"
	scopeBody       = "MessageBody"

	maxKeys         = 5
	maxCombinations = 150
)

// filter is a compiled filter policy.
type filter struct {
	onBody bool
	root   *pattern
}

// pattern matches a JSON object if all its fields match, and one of its alternatives if it has any.
type pattern struct {
	fields       []field
	alternatives []*pattern
	keys         int // leaf keys that a match tests at most
	combinations int
}

// field matches the value of one key: by a nested pattern, or by any of its conditions.
type field struct {
	key        string
	nested     *pattern
	conditions []condition
	ifAbsent   bool // {"exists": false}
}

// parseFilter compiles a policy whose size has been checked. It returns nil for an empty one.
func parseFilter(policy, scope string) (_ *filter, err error) {
	if policy == "" {
		return nil, nil
	}
	var object map[string]any
	if err := json.Unmarshal([]byte(policy), &object); err != nil {
		return nil, Invalid(FilterPolicy, "%s", err.Error())
	}
	f := &filter{onBody: scope == scopeBody}
	f.root, err = f.parsePattern(object)
	return f, err
}

func (f *filter) parsePattern(object map[string]any) (*pattern, error) {
	if len(object) == 0 {
		return nil, Invalid(FilterPolicy, "nested policies and the elements of $or must be non-empty objects")
	}
	p := &pattern{combinations: 1}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		var err error
		list, _ := object[key].([]any)
		switch nested, isObject := object[key].(map[string]any); {
		case key == "$or":
			err = f.addAlternatives(p, list)
		case isObject:
			err = f.addNested(p, key, nested)
		default:
			err = p.addLeaf(key, list)
		}
		switch {
		case err != nil:
			return nil, err
		case p.keys > maxKeys:
			return nil, Invalid(FilterPolicy, "must have at most %d keys", maxKeys)
		case p.combinations > maxCombinations:
			return nil, Invalid(FilterPolicy, "must have at most %d combinations of values", maxCombinations)
		}
	}
	return p, nil
}

func (p *pattern) count(keys, combinations int) {
	p.keys += keys
	p.combinations *= combinations
}

func (f *filter) addAlternatives(p *pattern, list []any) error {
	if len(list) < 2 || len(list) > maxCombinations {
		return Invalid(FilterPolicy, "$or must be an array of 2 to %d policies", maxCombinations)
	}
	var keys, combinations int
	for _, element := range list {
		object, _ := element.(map[string]any)
		alternative, err := f.parsePattern(object)
		if err != nil {
			return err
		}
		p.alternatives = append(p.alternatives, alternative)
		keys, combinations = max(keys, alternative.keys), combinations+alternative.combinations
	}
	p.count(keys, combinations)
	return nil
}

func (f *filter) addNested(p *pattern, key string, object map[string]any) error {
	if !f.onBody {
		return Invalid(FilterPolicy, "the nested key %q requires %s %s", key, FilterPolicyScope, scopeBody)
	}
	nested, err := f.parsePattern(object)
	if err != nil {
		return err
	}
	p.fields = append(p.fields, field{key: key, nested: nested})
	p.count(nested.keys, nested.combinations)
	return nil
}

func (p *pattern) addLeaf(key string, list []any) error {
	if len(list) == 0 || len(list) > maxCombinations {
		return Invalid(FilterPolicy, "%q must be an array of 1 to %d values", key, maxCombinations)
	}
	leaf := field{key: key}
	for _, element := range list {
		if object, _ := element.(map[string]any); len(object) == 1 && object["exists"] == false {
			leaf.ifAbsent = true
			continue
		}
		c, err := parseCondition(element)
		if err != nil {
			return Invalid(FilterPolicy, "key %q: %s", key, err.Error())
		}
		leaf.conditions = append(leaf.conditions, c)
	}
	p.fields = append(p.fields, leaf)
	p.count(1, len(list))
	return nil
}

func (f *filter) matches(c sqs.Content) bool {
	if f.onBody {
		object, ok := decodeJSON(c.Body).(map[string]any)
		return ok && f.root.matches(object)
	}
	object := make(map[string]any, len(c.Attributes))
	for name, a := range c.Attributes {
		if a.StringValue != nil { // policies ignore binary attributes
			object[name] = attributeValue(a.DataType, *a.StringValue)
		}
	}
	return f.root.matches(object)
}

func attributeValue(dataType, text string) any {
	if strings.HasPrefix(dataType, "Number") && isNumber(text) {
		return json.Number(text)
	}
	if dataType == "String.Array" {
		if list, ok := decodeJSON(text).([]any); ok {
			return list
		}
	}
	return text
}

// decodeJSON returns nil for invalid JSON. Numbers stay text, so that one out of range does not invalidate the rest.
func decodeJSON(text string) (value any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil || strings.TrimSpace(text[d.InputOffset():]) != "" {
		return nil
	}
	return value
}

func (p *pattern) matches(object map[string]any) bool {
	for _, f := range p.fields {
		if !f.matches(object) {
			return false
		}
	}
	return len(p.alternatives) == 0 || slices.ContainsFunc(p.alternatives, func(a *pattern) bool { return a.matches(object) })
}

// matches treats a key as absent unless it has a value of the right shape: an object for a nested pattern, otherwise a scalar.
func (f field) matches(object map[string]any) bool {
	value, found := object[f.key]
	present := false
	matched := found && anyElement(value, func(element any) bool {
		inner, isObject := element.(map[string]any)
		if isObject != (f.nested != nil) {
			return false
		}
		if present = true; isObject {
			return f.nested.matches(inner)
		}
		if n, ok := element.(json.Number); ok {
			element, _ = n.Float64() // out of range, it is an infinity
		}
		return slices.ContainsFunc(f.conditions, func(c condition) bool { return c(element) })
	})
	if present {
		return matched
	}
	return f.ifAbsent || f.nested != nil && f.nested.matches(nil)
}

// anyElement tests a value, or the elements of an array at any depth.
func anyElement(value any, test func(any) bool) bool {
	if list, ok := value.([]any); ok {
		return slices.ContainsFunc(list, func(element any) bool { return anyElement(element, test) })
	}
	return test(value)
}
