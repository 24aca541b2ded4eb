package sqs

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// Limits on the structure of a request. They are checked before memory is allocated for its contents.
const (
	// maxValues limits the parameters of a form, and the fields and list elements of a JSON request. The largest valid request,
	// a batch of ten messages with all attributes, has fewer than 800.
	maxValues    = 1000
	maxDepth     = 8    // of JSON objects and arrays
	maxFieldName = 2048 // bytes of a parameter name or of a JSON field name, escapes included
)

// Limits on stored values, in bytes. Longer values that an earlier version has stored stay valid.
const (
	maxPolicy    = 8192 // Policy and RedriveAllowPolicy
	maxAttribute = 2048 // every other queue attribute
	maxTrace     = 4096 // AWSTraceHeader
)

// maxQuoted is how many bytes of a value an error message repeats.
const maxQuoted = 1024

var (
	errTooManyValues = Errorf(InvalidParameterValue, "The request must have at most %d parameters and list elements.", maxValues)
	errLongName      = Errorf(InvalidParameterValue, "A parameter name must have at most %d bytes.", maxFieldName)
)

// checkJSONLimits checks the limits in one pass without allocating. Syntax errors are left to the decoder.
func checkJSONLimits(action string, text []byte) error {
	if !utf8.Valid(text) {
		return Errorf(InvalidParameterValue, "The request is not valid UTF-8.")
	}
	var depth, values, entries int
	var last []byte // the most recent string
	inEntries := false
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			start := i + 1
			i = stringEnd(text, start)
			last = text[start:i]
		case ':':
			if len(last) > maxFieldName {
				return errLongName
			}
			if depth == 1 {
				inEntries = string(last) == "Entries"
			}
		case '{', '[':
			if depth++; depth > maxDepth {
				return Errorf(InvalidParameterValue, "The request must be nested at most %d levels deep.", maxDepth)
			}
			fallthrough // a value follows
		case ',':
			if values++; inEntries && depth == 2 {
				entries++
			}
		case '}', ']':
			depth--
		}
	}
	switch {
	case entries > maxEntries && strings.HasSuffix(action, "Batch"):
		return tooManyEntries(entries)
	case values > maxValues:
		return errTooManyValues
	}
	return nil
}

// stringEnd returns the index of the quote that ends the string whose content begins at start, or len(text).
func stringEnd(text []byte, start int) int {
	for i := start; ; i++ {
		n := bytes.IndexByte(text[i:], '"')
		if n < 0 {
			return len(text)
		}
		i += n
		backslashes := 0
		for i-backslashes > start && text[i-backslashes-1] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i
		}
	}
}

// checkAttributeSize rejects an attribute value above its limit, unless it is no longer than the stored value.
func checkAttributeSize(name, value, stored string) error {
	limit := maxAttribute
	if name == Policy || name == RedriveAllowPolicy {
		limit = maxPolicy
	}
	if len(value) > max(limit, len(stored)) {
		return Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. Reason: Must have at most %d bytes.", name, limit)
	}
	return nil
}
