package sqs

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dms/mapping/domain"
)

// InAccount replaces the account number of all queue ARNs in a text.
func InAccount(text, account string) string {
	return domain.QueueARNPrefix.ReplaceAllString(text, "${1}"+account+":")
}

// ARNPrefixes returns the queue ARNs in a text, without their queue names.
func ARNPrefixes(text string) []string { return domain.QueueARNPrefix.FindAllString(text, -1) }

// SamePolicy reports whether two access, redrive or filter policies differ only in spelling: in whitespace, in the order of keys and
// of alternatives, or in the brackets around a single value.
func SamePolicy(a, b string) bool {
	var x, y any
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && canonical(x, "") == canonical(y, "")
}

// canonical returns one spelling of the decoded JSON value of a key.
func canonical(value any, key string) string {
	var parts []string
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			parts = append(parts, strconv.Quote(name)+":"+canonical(field, name))
		}
		slices.Sort(parts)
		return "{" + strings.Join(parts, ",") + "}"
	case []any:
		for _, element := range v {
			parts = append(parts, canonical(element, ""))
		}
		if key != "numeric" { // which lists operators and their operands
			slices.Sort(parts)
			parts = slices.Compact(parts)
		}
		// In a filter policy, the brackets around an object distinguish a condition from a nested key.
		if len(parts) == 1 && (parts[0][0] != '{' || key == "Statement") {
			return parts[0]
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return fmt.Sprintf("%#v", value)
}
