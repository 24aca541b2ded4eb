package snstopic

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/textfile"
)

// maxAttribute limits the bytes of an attribute value, except for Policy and FilterPolicy.
const maxAttribute = 2048

type rule struct {
	choices     []string     // in any letter case; the first is the default
	numbers     *numberRange // the value is a whole number
	maxBytes    int          // 0 is maxAttribute
	object      bool         // the value is a JSON object
	namesQueue  bool         // the object has the ARN of a queue
	unsupported bool         // it can only be empty
}

type numberRange struct{ least, most, byDefault int }

// of returns the number of a normalized value.
func (r *numberRange) of(value string) int {
	if n, err := strconv.Atoi(value); err == nil {
		return n
	}
	return r.byDefault
}

var boolean = rule{choices: []string{"false", "true"}}

// normalize validates a value and returns the form to store, or "" to remove the attribute.
func (r rule) normalize(name, value string) (string, error) {
	if value == "" {
		return "", nil
	}
	if limit := cmp.Or(r.maxBytes, maxAttribute); len(value) > limit {
		return "", awserr.Invalid(name, "must have at most %d bytes", limit)
	}
	if sqsqueue.CheckBody(value) != nil {
		return "", awserr.Invalid(name, "must be UTF-8 without control characters")
	}
	if r.object {
		var fields map[string]json.RawMessage
		if strings.Count(value, "[")+strings.Count(value, "{") > maxContainers {
			return "", awserr.Invalid(name, "must have at most %d JSON objects and arrays", maxContainers)
		}
		err := json.Unmarshal([]byte(value), &fields)
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			if r, _ := utf8.DecodeLastRuneInString(value[:min(int(syntax.Offset), len(value))]); strings.ContainsRune(textfile.TypographicQuotes, r) {
				return "", awserr.Invalid(name, `must be a JSON object: replace the typographic quote %c at byte %d with "`, r, syntax.Offset)
			}
			return "", awserr.Invalid(name, "must be a JSON object: %s, at byte %d", syntax, syntax.Offset)
		}
		if err != nil || fields == nil {
			return "", awserr.Invalid(name, "must be a JSON object")
		}
		if len(fields) == 0 { // how Terraform removes a policy
			return "", nil
		}
	}
	if r.unsupported {
		return "", awserr.Invalid(name, "DMS does not support this attribute")
	}
	if r.numbers != nil {
		n, err := strconv.Atoi(value)
		if err != nil || n < r.numbers.least || n > r.numbers.most {
			return "", awserr.Invalid(name, "must be a whole number from %d to %d, got %q", r.numbers.least, r.numbers.most, value)
		}
		return strconv.Itoa(n), nil
	}
	if r.choices == nil {
		return value, nil
	}
	for _, choice := range r.choices {
		if strings.EqualFold(choice, value) {
			return choice, nil
		}
	}
	return "", awserr.Invalid(name, "must be one of %s, got %q", strings.Join(r.choices, ", "), value)
}

// maxContainers bounds the nesting of a policy, and the memory for decoding it.
const maxContainers = 1000

// equal compares two normalized values by their meaning.
func (r rule) equal(a, b string) bool {
	switch {
	case a == b:
		return true
	case r.choices != nil:
		return cmp.Or(a, r.choices[0]) == cmp.Or(b, r.choices[0])
	case r.numbers != nil:
		return r.numbers.of(a) == r.numbers.of(b)
	case r.object:
		return sqsqueue.SamePolicy(a, b) || r.namesQueue && sqsqueue.SamePolicy(domain.WithoutRegion(a), domain.WithoutRegion(b))
	}
	return false
}

type rules map[string]rule

// apply returns a copy of have with the changes.
func (rs rules) apply(have, changes map[string]string) (map[string]string, error) {
	next := make(map[string]string, len(have))
	maps.Copy(next, have)
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		r, ok := rs[name]
		if !ok {
			return nil, awserr.Invalid("AttributeName", "%q is unknown or read-only", name)
		}
		value, err := r.normalize(name, changes[name])
		if err != nil {
			return nil, err
		}
		if next[name] = value; value == "" {
			delete(next, name)
		}
	}
	return next, nil
}

// differences returns the sorted names of the attributes that differ.
func (rs rules) differences(a, b map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(rs)), func(name string) bool { return rs[name].equal(a[name], b[name]) })
}
