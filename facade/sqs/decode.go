package sqs

import (
	"bytes"
	"cmp"
	"encoding/base64"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"
)

// requestOptions accept what Amazon accepts: names in any case, repeated names, lone surrogates, and line breaks in base64.
var requestOptions = json.JoinOptions(json.MatchCaseInsensitiveNames(true), jsonv1.MatchCaseSensitiveDelimiter(true),
	jsontext.AllowDuplicateNames(true), jsonv1.MergeWithLegacySemantics(true), jsontext.AllowInvalidUTF8(true), jsonv1.ParseBytesWithLooseRFC4648(true))

var jsonKinds = map[jsontext.Kind]string{'"': "string", '0': "number", 't': "bool", 'f': "bool", '[': "array", '{': "object"}

// decode reads the fields of a request in either protocol.
func decode(r aws.Request, into any) error {
	if !r.JSON {
		fields, err := structured(r.Action+"RequestEntry", r.Form)
		if err != nil {
			return err
		}
		return assign(reflect.ValueOf(into), r.Action, fields)
	}
	if err := checkJSONLimits(r.Action, r.Body); err != nil {
		return err
	}
	err := json.Unmarshal(r.Body, into, requestOptions)
	if err == nil {
		return nil
	}
	if invalid, ok := errors.AsType[*awserr.Error](err); ok {
		return invalid
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok && wrong.Err == nil {
		return wrongType(wrong.JSONPointer.LastToken(), jsonKinds[wrong.JSONKind])
	}
	return awserr.Errorf(awserr.InvalidParameterValue, "The request cannot be read: %v", err)
}

const maxDepth = 8

// checkJSONLimits checks the limits in one pass without allocating. Syntax errors are left to the decoder.
func checkJSONLimits(action string, text []byte) error {
	if !utf8.Valid(text) {
		return awserr.Errorf(awserr.InvalidParameterValue, "The request is not valid UTF-8.")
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
			if len(last) > aws.MaxFieldName {
				return aws.ErrLongName
			}
			if depth == 1 {
				inEntries = string(last) == "Entries"
			}
		case '{', '[':
			if depth++; depth > maxDepth {
				return awserr.Errorf(awserr.InvalidParameterValue, "The request must be nested at most %d levels deep.", maxDepth)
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
	case entries > aws.MaxEntries && strings.HasSuffix(action, "Batch"):
		return aws.TooManyEntries(entries)
	case values > aws.MaxValues:
		return aws.ErrTooManyValues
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

// In the Query protocol a request is a flat form. Lists and maps are numbered from 1, and some clients leave the number out if
// there is one. structured converts a form to the JSON protocol's structure.

// listMembers are the fields that are lists of strings, by the names of their parameters.
var listMembers = map[string]string{
	"AttributeName": "AttributeNames", "MessageSystemAttributeName": "MessageSystemAttributeNames", "MessageAttributeName": "MessageAttributeNames",
	"TagKey": "TagKeys", "AWSAccountId": "AWSAccountIds", "ActionName": "Actions",
}

// mapMembers are those that are maps, with the parts of their entries.
var mapMembers = map[string]struct{ member, key, value string }{
	"Attribute":              {"Attributes", "Name", "Value"},
	"Tag":                    {"Tags", "Key", "Value"},
	"MessageAttribute":       {"MessageAttributes", "Name", "Value"},
	"MessageSystemAttribute": {"MessageSystemAttributes", "Name", "Value"},
}

// emptyMembers are fields with which some clients mark a list or a map as empty.
var emptyMembers = []string{
	"Entries", "AttributeNames", "MessageSystemAttributeNames", "MessageAttributeNames", "TagKeys", "AWSAccountIds", "Actions",
	"Attributes", "Tags", "MessageAttributes", "MessageSystemAttributes",
}

// structured returns the fields of a form. entry is the prefix of batch entries, or "" within an entry: they do not nest.
func structured(entry string, form url.Values) (map[string]any, error) {
	out := make(map[string]any)
	groups := make(map[string]map[int]url.Values) // parts of lists, maps and entries, by name and number
	for name, values := range form {
		first, rest, _ := strings.Cut(name, ".")
		_, isList := listMembers[first]
		_, isMap := mapMembers[first]
		if !isList && !isMap && (entry == "" || first != entry) {
			if !slices.Contains(emptyMembers, name) {
				out[name] = values[0]
			}
			continue
		}
		number, part, _ := strings.Cut(rest, ".")
		n, err := strconv.Atoi(number)
		if err != nil { // there is one
			n, part = 0, rest
		}
		if groups[first] == nil {
			groups[first] = make(map[int]url.Values)
		}
		if groups[first][n] == nil {
			groups[first][n] = make(url.Values)
		}
		groups[first][n][part] = values
	}
	for name, parts := range groups {
		numbers := slices.Sorted(maps.Keys(parts))
		if member, ok := listMembers[name]; ok {
			var all []any
			for _, n := range numbers {
				all = append(all, parts[n].Get(""))
			}
			out[member] = all
			continue
		}
		if m, ok := mapMembers[name]; ok {
			all := make(map[string]any)
			for _, n := range numbers {
				all[parts[n].Get(m.key)] = valueOf(parts[n], m.value)
			}
			out[m.member] = all
			continue
		}
		if len(numbers) > aws.MaxEntries {
			return nil, aws.TooManyEntries(len(numbers))
		}
		var entries []any
		for _, n := range numbers {
			fields, err := structured("", parts[n])
			if err != nil {
				return nil, err
			}
			entries = append(entries, fields)
		}
		out["Entries"] = entries
	}
	return out, nil
}

// valueOf is the value of a map's entry: a text, or an object if it has parts.
func valueOf(parts url.Values, name string) any {
	object := make(map[string]any)
	for part, values := range parts {
		if member, ok := strings.CutPrefix(part, name+"."); ok {
			object[member] = values[0]
		}
	}
	if len(object) > 0 {
		return object
	}
	return parts.Get(name)
}

// assign stores a value of a structured form in to. It matches field names as encoding/json does, and copies no strings.
func assign(to reflect.Value, name string, value any) error {
	switch to.Kind() {
	case reflect.Pointer:
		if to.IsNil() {
			to.Set(reflect.New(to.Type().Elem()))
		}
		return assign(to.Elem(), name, value)
	case reflect.Interface:
		to.Set(reflect.ValueOf(value))
		return nil
	}
	switch value := value.(type) {
	case string:
		return assignText(to, name, value)
	case []any:
		return assignList(to, name, value)
	case map[string]any:
		if to.Kind() == reflect.Map {
			return assignMap(to, name, value)
		}
		if to.Kind() == reflect.Struct {
			return assignFields(to, value)
		}
	}
	return wrongType(name, "map")
}

func assignText(to reflect.Value, name, text string) (err error) {
	switch to := to.Addr().Interface().(type) {
	case *string:
		*to = text
	case *sqsqueue.Int:
		return to.Parse(text)
	case *[]byte:
		if *to, err = base64.StdEncoding.DecodeString(text); err != nil {
			return awserr.Errorf(awserr.InvalidParameterValue, "Value for parameter %s is invalid. Reason: Must be base64.", name)
		}
	default:
		return wrongType(name, "string")
	}
	return nil
}

func assignList(to reflect.Value, name string, list []any) error {
	if to.Kind() != reflect.Slice {
		return wrongType(name, "list")
	}
	to.Set(reflect.MakeSlice(to.Type(), len(list), len(list)))
	for i, value := range list {
		if err := assign(to.Index(i), name, value); err != nil {
			return err
		}
	}
	return nil
}

func assignMap(to reflect.Value, name string, entries map[string]any) error {
	to.Set(reflect.MakeMapWithSize(to.Type(), len(entries)))
	for key, value := range entries {
		element := reflect.New(to.Type().Elem()).Elem()
		if err := assign(element, name, value); err != nil {
			return err
		}
		to.SetMapIndex(reflect.ValueOf(key), element)
	}
	return nil
}

func assignFields(to reflect.Value, fields map[string]any) error {
	names := slices.Sorted(maps.Keys(fields))
	for _, field := range reflect.VisibleFields(to.Type()) {
		tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, cmp.Or(tag, field.Name)) })
		if i < 0 || field.Anonymous || !field.IsExported() {
			continue
		}
		if err := assign(to.FieldByIndex(field.Index), names[i], fields[names[i]]); err != nil {
			return err
		}
	}
	return nil
}

func wrongType(name, kind string) error {
	return awserr.Errorf(awserr.InvalidParameterValue, "Value for parameter %s is invalid. Reason: Must not be a %s.", name, kind)
}
