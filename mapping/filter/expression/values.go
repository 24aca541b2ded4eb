package expression

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// A value is nil, a bool, int64, uint64, float64, string, numberAttribute, []any, map[string]any or entries, or a ref.Val for bytes,
// timestamps, durations and types. Lists and maps can also hold a json.Number, which load converts.

// numberAttribute is an SQS or SNS attribute of the type Number. It acts as its text beside a string, and otherwise as a number.
type numberAttribute string

func (n numberAttribute) isDigits() bool { return strings.Trim(string(n), "0123456789") == "" }

// entries is a map that an expression has built. Its keys can have any type, and it has few of them.
type entries []entry

type entry struct{ key, value any }

func (e *evaluation) load(value any) any {
	if text, ok := value.(json.Number); ok {
		return e.parseNumber(string(text))
	}
	return value
}

// parseNumber makes whole numbers integers and others doubles. A number that is too large for both stays a string.
func (e *evaluation) parseNumber(text string) any {
	if !e.SpendOnNumber(text) {
		return nil
	}
	if i, err := strconv.ParseInt(text, 10, 64); err == nil {
		return i
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && e.Spend(callSteps) {
		return f
	}
	return text
}

func (e *evaluation) asNumber(value any) any {
	if text, ok := value.(numberAttribute); ok {
		return e.parseNumber(string(text))
	}
	return value
}

func asText(value any) any {
	if text, ok := value.(numberAttribute); ok {
		return string(text)
	}
	return value
}

// operands resolves the number attributes among the operands of a comparison or calculation.
func (e *evaluation) operands(a, b any) (any, any) {
	_, aIsText := a.(string)
	if _, bIsText := b.(string); aIsText || bIsText {
		return asText(a), asText(b)
	}
	return e.asNumber(a), e.asNumber(b)
}

func toFloat(value any) (float64, bool) {
	switch n := value.(type) {
	case int64:
		return float64(n), true
	case uint64:
		return float64(n), true
	case float64:
		return n, true
	}
	return 0, false
}

// length returns the size of a list or a map, or -1.
func length(value any) int {
	switch v := value.(type) {
	case []any:
		return len(v)
	case map[string]any:
		return len(v)
	case entries:
		return len(v)
	}
	return -1
}

// byteLength returns the size of a string or of bytes, or 0.
func byteLength(value any) int {
	switch v := value.(type) {
	case string:
		return len(v)
	case types.Bytes:
		return len(v)
	}
	return 0
}

// elements returns the elements of a list or the keys of a map.
func (e *evaluation) elements(value any) (all []any, ok bool) {
	if list, ok := value.([]any); ok || length(value) < 0 {
		return list, ok
	}
	if !e.Spend(listSteps * length(value)) {
		return nil, true
	}
	all = make([]any, 0, length(value))
	switch m := value.(type) {
	case map[string]any:
		for key := range m {
			all = append(all, key)
		}
	case entries:
		for _, entry := range m {
			all = append(all, entry.key)
		}
	}
	return all, true
}

// lookup finds nothing in a value that is not a map.
func (e *evaluation) lookup(container, key any) (value any, found bool) {
	switch m := container.(type) {
	case map[string]any:
		if name, ok := asText(key).(string); ok && e.Spend(1+len(name)/comparedPerStep) {
			value, found = m[name]
		}
	case entries:
		if i := e.find(m, key); i >= 0 {
			return m[i].value, true
		}
	}
	return value, found
}

func (e *evaluation) find(m entries, key any) int {
	return slices.IndexFunc(m, func(other entry) bool { return e.equal(key, other.key) })
}

// newMap takes keys and values in turn. The last of equal keys wins.
func (e *evaluation) newMap(args []any) entries {
	e.Spend(listSteps * (1 + len(args)))
	m := make(entries, 0, len(args)/2)
	for pair := range slices.Chunk(args, 2) {
		if i := e.find(m, pair[0]); i >= 0 {
			m[i].value = pair[1]
		} else {
			m = append(m, entry{pair[0], pair[1]})
		}
	}
	return m
}

// equal compares deeply, and pays for every value that it visits.
func (e *evaluation) equal(a, b any) bool {
	if !e.Spend(1) {
		return false
	}
	if x, ok := a.(numberAttribute); ok {
		if y, ok := b.(numberAttribute); ok && e.Spend((len(x)+len(y))/scannedPerStep) && x.isDigits() && y.isDigits() {
			return strings.TrimLeft(string(x), "0") == strings.TrimLeft(string(y), "0") // identifiers can have more digits than a double
		}
	}
	a, b = e.operands(e.load(a), e.load(b))
	if length(a) != length(b) || byteLength(a) != byteLength(b) || !e.Spend(byteLength(a)/comparedPerStep) {
		return false
	}
	switch a := a.(type) {
	case nil, bool, string:
		return a == b
	case []any:
		list, ok := b.([]any)
		return ok && slices.EqualFunc(a, list, e.equal)
	case map[string]any, entries:
		_, isList := b.([]any)
		keys, _ := e.elements(a)
		return !isList && !slices.ContainsFunc(keys, func(key any) bool {
			mine, _ := e.lookup(a, key)
			other, found := e.lookup(b, key)
			return !found || !e.equal(mine, other)
		})
	}
	return e.Spend(1) && toCEL(a).Equal(toCEL(b)) == types.True
}

// toCEL converts a value that is not a list or a map.
func toCEL(value any) ref.Val { return types.DefaultTypeAdapter.NativeToValue(value) }

func fromCEL(value ref.Val) any {
	switch v := value.(type) {
	case types.Null:
		return nil
	case types.Bool:
		return bool(v)
	case types.Int:
		return int64(v)
	case types.Uint:
		return uint64(v)
	case types.Double:
		return float64(v)
	case types.String:
		return string(v)
	}
	return value
}

func (e *evaluation) typeOf(value any) ref.Val {
	switch value.(type) {
	case []any:
		return types.ListType
	case map[string]any, entries:
		return types.MapType
	}
	return toCEL(e.asNumber(value)).ConvertToType(types.TypeType)
}
