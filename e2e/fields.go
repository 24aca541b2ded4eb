package e2e

import "strings"

// Fields returns the values of all fields with a name in compact JSON. They must be numbers, or strings without escapes, commas
// and braces. Load generators share the CPU with the nodes, so they use it instead of decoding whole responses.
func Fields(text []byte, name string) []string {
	values := strings.Split(string(text), `"`+name+`":`)[1:]
	for i, rest := range values {
		if end := strings.IndexAny(rest, ",}"); end >= 0 {
			rest = rest[:end]
		}
		values[i] = strings.Trim(rest, `"`)
	}
	return values
}
