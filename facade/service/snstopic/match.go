package snstopic

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// comparedPerStep is how many bytes of a string one step of a domain.Meter hashes or compares.
const comparedPerStep = 32

// evaluate returns an error only if the context ends. With explain, the verdict also gives the reason for a mismatch.
func (f *filter) evaluate(ctx context.Context, payload []byte, explain bool) (domain.Verdict, error) {
	m := &matcher{Meter: domain.NewMeter(ctx), onBody: f.onBody}
	if f.pathBytes > maxPathBytes {
		m.Spend(domain.MaxFilterSteps + 1)
		return m.Conclude(domain.Verdict{})
	}
	c, err := sqsqueue.ReadContent(payload)
	if err != nil {
		return domain.Verdict{Failed: true, Reason: "the stored message cannot be read"}, nil
	}
	if !f.onBody {
		m.root = attributeValues(c.Attributes)
	} else if m.root, _ = decodeJSON(c.Body).(map[string]any); m.root != nil {
		m.dotted = hasDottedKey(m.root)
	}
	v, err := m.Conclude(domain.Verdict{Matches: m.root != nil && slices.ContainsFunc(f.branches, m.matchesBranch)})
	if explain && err == nil && !v.Delivers() {
		v.Reason = m.whyNot(f.branches)
	}
	return v, err
}

func attributeValues(attributes sqsqueue.MessageAttributes) map[string]any {
	object := make(map[string]any, len(attributes))
	for name, a := range attributes {
		if a.StringValue != nil { // policies ignore binary attributes
			object[name] = attributeValue(a.DataType, *a.StringValue)
		}
	}
	return object
}

func attributeValue(dataType, text string) any {
	if strings.HasPrefix(dataType, "Number") && sqsqueue.IsNumber(text) {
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

func hasDottedKey(value any) bool {
	switch v := value.(type) {
	case []any:
		return slices.ContainsFunc(v, hasDottedKey)
	case map[string]any:
		for key, inner := range v {
			if strings.Contains(key, ".") || hasDottedKey(inner) {
				return true
			}
		}
	}
	return false
}

// matcher is one evaluation of a policy. Once the meter stops, every test fails at once.
type matcher struct {
	*domain.Meter
	onBody bool
	root   map[string]any // nil for a body that is not a JSON object
	dotted bool           // a key of the body contains a dot
}

// scope lists the objects in which the rest of a path can continue. Without dotted keys, that is only the innermost one.
type scope struct {
	object map[string]any
	offset int // where its keys start in the path
	outer  *scope
}

func (m *matcher) matchesBranch(b branch) bool {
	root := &scope{object: m.root}
	if m.onBody {
		return m.matchesBelow(b, 0, root)
	}
	return !slices.ContainsFunc(b, func(l *leaf) bool { return !m.matchesLeaf(l, root) })
}

// matchesBelow tests leaves whose paths agree up to offset.
func (m *matcher) matchesBelow(leaves branch, offset int, in *scope) bool {
	if in == nil {
		return !slices.ContainsFunc(leaves, func(l *leaf) bool { return !l.ifAbsent })
	}
	for len(leaves) > 0 {
		key, _, nested := strings.Cut(leaves[0].path[offset:], ".")
		if !m.Spend(1 + len(key)/comparedPerStep) {
			return false
		}
		n := 1
		if nested {
			inner := offset + len(key) + 1
			for n < len(leaves) && strings.HasPrefix(leaves[n].path[offset:], leaves[0].path[offset:inner]) {
				n++
			}
			var kept *scope
			if m.dotted {
				kept = in
			}
			if !m.matchesInside(leaves[:n], inner, in, kept) {
				return false
			}
		} else if !m.matchesLeaf(leaves[0], in) {
			return false
		}
		leaves = leaves[n:]
	}
	return true
}

// matchesInside enters the objects at the path that ends before offset, from each scope of from. Of an array it enters one element at
// a time, because keys below an array must match in the same element.
func (m *matcher) matchesInside(leaves branch, offset int, from, entered *scope) bool {
	for ; from != nil; from = from.outer {
		value, found := m.lookup(from, leaves[0].path[:offset-1])
		if !found {
			continue
		}
		present := false
		matched := m.anyElement(value, func(element any) bool {
			object, ok := element.(map[string]any)
			present = present || ok
			return ok && m.Spend(2) && m.matchesInside(leaves, offset, from.outer, &scope{object, offset, entered})
		})
		if present {
			return matched
		}
	}
	return m.matchesBelow(leaves, offset, entered)
}

func (m *matcher) lookup(in *scope, path string) (value any, found bool) {
	if key := path[in.offset:]; m.Spend(1 + len(key)/comparedPerStep) {
		value, found = in.object[key]
	}
	return value, found
}

// matchesLeaf treats a key as absent unless it has a value other than an object.
func (m *matcher) matchesLeaf(l *leaf, in *scope) bool {
	present := false
	test := func(element any) bool {
		_, isObject := element.(map[string]any)
		present = present || !isObject
		return !isObject && m.satisfies(l, element)
	}
	for ; in != nil; in = in.outer {
		if value, found := m.lookup(in, l.path); found && m.anyElement(value, test) {
			return true
		}
	}
	return l.ifAbsent && !present
}

func (m *matcher) satisfies(l *leaf, value any) bool {
	if n, ok := value.(json.Number); ok && m.SpendOnNumber(string(n)) {
		value, _ = n.Float64() // out of range, it is an infinity
	}
	text, _ := value.(string)
	if !m.Spend(1 + len(text)/comparedPerStep) {
		return false
	}
	return l.exact[value] || slices.ContainsFunc(l.conditions, func(c condition) bool { return m.Spend(1) && c(m.Meter, value) })
}

// anyElement tests a value, or the elements of an array at any depth.
func (m *matcher) anyElement(value any, test func(any) bool) bool {
	list, isList := value.([]any)
	if !isList {
		return test(value)
	}
	for _, element := range list {
		if !m.Spend(1) {
			break
		}
		if m.anyElement(element, test) {
			return true
		}
	}
	return false
}

// whyNot names a key that does not match, for the first few branches.
func (m *matcher) whyNot(branches []branch) string {
	if m.root == nil {
		return "the body is not a JSON object"
	}
	var reasons []string
	for _, b := range branches {
		if reason := m.whyNotBranch(b); m.Err() == nil && len(reasons) < maxKeys && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) == 0 {
		return "no alternative of the policy matches"
	}
	return strings.Join(reasons, "; ")
}

func (m *matcher) whyNotBranch(b branch) string {
	i := slices.IndexFunc(b, func(l *leaf) bool { return !m.matchesBranch(branch{l}) })
	if i < 0 {
		return "the keys match only in different elements of an array"
	}
	name := fmt.Sprintf("attribute %.200q", b[i].path)
	if m.onBody {
		name = fmt.Sprintf("body key %.200q", b[i].path)
	}
	var values []string
	note := func(_ *domain.Meter, value any) bool {
		values = append(values, show(value))
		return len(values) == maxKeys
	}
	if m.matchesBranch(branch{{path: b[i].path, conditions: []condition{note}}}); len(values) == 0 {
		return name + " is missing"
	}
	return fmt.Sprintf("%s is %s, which no condition matches", name, strings.Join(values, ", "))
}

func show(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		return fmt.Sprintf("%.100q", v)
	case float64:
		return strconv.FormatFloat(v, 'g', 15, 64)
	}
	return fmt.Sprint(value)
}
