// Package decode parses JSON request bodies and URL queries, and reports invalid input with the API's error codes.
package decode

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

const (
	// MaxElements bounds the memory for an array: a longer one is cut to MaxElements+1. Every operation must therefore reject an
	// array above its own limit, which is at most this one.
	MaxElements = domain.MaxBulkSend
	// maxRawDepth is how deeply a message's body or attributes may nest.
	maxRawDepth = 1000
)

var (
	// AllowInvalidUTF8 lets half of a surrogate pair pass. unmarshal rejects other invalid text beforehand.
	options  = jsonv2.JoinOptions(jsonv2.RejectUnknownMembers(true), jsontext.AllowInvalidUTF8(true), jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(readValue)))
	verbatim = jsonv2.JoinOptions(jsontext.AllowDuplicateNames(true), jsonv2.WithUnmarshalers(nil))
)

// numberCodes are the error codes of the numeric fields that have their own.
var numberCodes = map[string]errcode.Code{
	"max_consume_count": errcode.BadMaxConsume, "retention_hours": errcode.BadRetention, "ack_wait": errcode.BadAckWait,
	"limit": errcode.BadTagLimit, "offset": errcode.BadTagOffset,
}

// Body decodes the body of a management operation. Field names must be exact and known, and each may occur once.
func Body[T any](body []byte) (v T, err error) {
	err = unmarshal(body, &v, errcode.BadManageBody, errcode.BadManageBody)
	return v, err
}

// MessageBody is Body with the error codes of sends and acknowledgements.
func MessageBody[T any](body []byte) (v T, err error) {
	err = unmarshal(body, &v, errcode.BadMessageJSON, errcode.BadFields)
	return v, err
}

// Each converts the elements of the array field name. An error names its element.
func Each[T, R any](name string, all []T, convert func(T) (R, error)) ([]R, error) {
	if len(all) == 0 {
		return nil, nil
	}
	converted := make([]R, len(all))
	for i, element := range all {
		var err error
		if converted[i], err = convert(element); err != nil {
			if e, ok := errors.AsType[*errcode.Error](err); ok {
				located := *e
				located.At, err = strings.TrimSuffix(elementOf(name, i)+": "+e.At, ": "), &located
			}
			return nil, err
		}
	}
	return converted, nil
}

func elementOf(array string, i int) string {
	if array == "message" || array == "messages" {
		return errcode.MessageAt(i)
	}
	return fmt.Sprintf("element %d of %s", i+1, array)
}

// The errors of readValue complete a sentence that starts with the name of the field.
var errTooDeep = fmt.Errorf("is nested more than %d deep", maxRawDepth)

// integerError says why a number does not fit an integer field. The field's range is checked later, by its operation.
type integerError string

func (e integerError) Error() string { return string(e) }

func unmarshal(body []byte, v any, notJSON, unsupported errcode.Code) error {
	if !utf8.Valid(body) {
		return errcode.Errorf(notJSON, "the JSON is not valid UTF-8")
	}
	err := jsonv2.Unmarshal(body, v, options)
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if e.Err == jsontext.ErrDuplicateName {
			at, _ := locate(e.JSONPointer.Parent())
			return &errcode.Error{Code: unsupported, At: at, Message: fmt.Sprintf("duplicate field %q", e.JSONPointer.LastToken())}
		}
		return errcode.Errorf(notJSON, "invalid JSON at byte %d: %v", e.ByteOffset+1, e.Err)
	}
	e, ok := errors.AsType[*jsonv2.SemanticError](err)
	if !ok {
		return err
	}
	at, field := locate(e.JSONPointer)
	invalid := &errcode.Error{Code: unsupported, At: at, Message: fmt.Sprint(field, " ", e.Err)}
	_, badInteger := e.Err.(integerError)
	switch own := numberCodes[field]; {
	case e.Err == jsonv2.ErrUnknownName && api.ReplacedFields[field] != "":
		invalid.Message = field + " has been removed; use " + api.ReplacedFields[field]
	case e.Err == jsonv2.ErrUnknownName:
		invalid.At, _ = locate(e.JSONPointer.Parent())
		invalid.Message = fmt.Sprintf("unknown field %q", apierror.Shorten(e.JSONPointer.LastToken()))
	case e.Err == errTooDeep:
		invalid.Code = notJSON
	case own != "" && badInteger:
		invalid.Code, invalid.Message = own, "" // the default message has the limits
	case own != "":
		invalid.Code = own
	}
	return invalid
}

// locate splits a pointer into the array elements that it passes, and the path of the field within the last of them.
func locate(p jsontext.Pointer) (at, field string) {
	var elements, path []string
	for token := range p.Tokens() {
		if i, err := strconv.Atoi(token); err == nil {
			elements, path = append(elements, elementOf(strings.Join(path, "."), i)), nil
		} else {
			path = append(path, token)
		}
	}
	if p == "" {
		return "", "the request body"
	}
	return strings.Join(elements, ": "), cmp.Or(strings.Join(path, "."), "the element")
}

var kindNames = map[jsontext.Kind]string{
	'n': "null", 't': "a boolean", 'f': "a boolean", '0': "a number", '"': "a string", '[': "an array", '{': "an object",
}

// readValue runs before the library reads a value into the pointer v, and returns errors.ErrUnsupported to let it continue. It
// checks the value's type, and accepts what clients of the original API send: numbers in strings, and [] for an empty object.
func readValue(d *jsontext.Decoder, v any) error {
	kind := d.PeekKind()
	if kind == '"' { // most values are strings, and the library would call this function again for the target of a pointer
		switch v := v.(type) {
		case *string:
			return readString(d, v)
		case **string:
			*v = new(string)
			return readString(d, *v)
		}
	}
	target := reflect.ValueOf(v).Elem()
	parent, _ := d.StackIndex(d.StackDepth())
	_, custom := v.(jsonv2.UnmarshalerFrom)
	raw, isRaw := v.(*json.RawMessage)
	var want jsontext.Kind
	switch k := target.Kind(); {
	case kindNames[kind] == "", custom, k == reflect.Pointer: // without a kind, the library reports the syntax error
		return errors.ErrUnsupported
	case kind == 'n' && parent == '{':
		return d.SkipValue()
	case isRaw:
		return readRaw(d, raw)
	case target.CanInt(), target.CanUint(), target.CanFloat():
		if want = '0'; kind == '0' || kind == '"' {
			return readNumber(d, target)
		}
	case k == reflect.Map && kind == '{':
		return readStrings(d, v.(*map[string]string))
	case k == reflect.Map, k == reflect.Struct:
		if want = '{'; kind == '[' && parent != jsontext.KindInvalid {
			if array, err := d.ReadValue(); err != nil || IsEmptyArray(array) {
				return err
			}
		}
	case k == reflect.Slice:
		if want = '['; kind == want {
			return readArray(d, target)
		}
	case k == reflect.String:
		want = '"'
	case k == reflect.Bool:
		want = 't'
	}
	if kind == want || kind == 'f' && want == 't' {
		return errors.ErrUnsupported
	}
	return fmt.Errorf("must be %s, not %s", kindNames[want], kindNames[kind])
}

func readString(d *jsontext.Decoder, s *string) error {
	token, err := d.ReadToken()
	*s = token.String()
	return err
}

// readArray reads the first MaxElements+1 elements of an array, and skips the rest.
func readArray(d *jsontext.Decoder, slice reflect.Value) error {
	slice.Set(reflect.MakeSlice(slice.Type(), 0, 0)) // an empty array differs from an absent one
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != ']' {
		if n := slice.Len(); n > MaxElements {
			err = d.SkipValue()
		} else {
			slice.Grow(1)
			slice.SetLen(n + 1)
			err = jsonv2.UnmarshalDecode(d, slice.Index(n).Addr().Interface())
		}
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// IsEmptyArray reports whether a valid JSON value is [], which some languages write for an empty object.
func IsEmptyArray(value []byte) bool {
	return len(value) > 1 && value[0] == '[' && bytes.TrimSpace(value[1:])[0] == ']'
}

// readRaw copies a value unchanged. It may have duplicate fields.
func readRaw(d *jsontext.Decoder, raw *json.RawMessage) error {
	if err := jsonv2.UnmarshalDecode(d, (*jsontext.Value)(raw), verbatim); err != nil {
		return err
	}
	if TooDeep(*raw) {
		return errTooDeep
	}
	return nil
}

// TooDeep reports whether a valid JSON value nests more deeply than a message may.
func TooDeep(value []byte) bool {
	if len(value) <= 2*maxRawDepth || bytes.Count(value, []byte("["))+bytes.Count(value, []byte("{")) <= maxRawDepth {
		return false
	}
	_, depth := Measure(value)
	return depth > maxRawDepth
}

// Measure returns the size of a valid JSON value without the whitespace between its tokens, and how deeply it nests.
func Measure(value []byte) (size, deepest int) {
	size, depth := len(value), 0
	for i := 0; i < len(value); i++ {
		switch value[i] {
		case ' ', '\t', '\r', '\n':
			size--
		case '[', '{':
			depth++
			deepest = max(deepest, depth)
		case ']', '}':
			depth--
		case '"':
			for i++; value[i] != '"'; i++ {
				if value[i] == '\\' {
					i++
				}
			}
		}
	}
	return size, deepest
}

// readNumber reads a number, or a string that contains only a number. An integer may be written like 1.0 or 1e3. An int must fit
// 32 bits, and other integers must be exact in a float64.
func readNumber(d *jsontext.Decoder, target reflect.Value) error {
	token, err := d.ReadToken()
	if err != nil {
		return err
	}
	text := token.String()
	f, err := strconv.ParseFloat(text, 64) // too large a number becomes an infinity
	limit := float64(1 << 53)
	if target.Kind() == reflect.Int {
		limit = math.MaxInt32
	}
	switch {
	case errors.Is(err, strconv.ErrSyntax), !jsontext.Value(text).IsValid():
		return fmt.Errorf("must be a number, not the string %q", apierror.Shorten(text))
	case target.CanFloat():
		target.SetFloat(f)
	case f != math.Trunc(f):
		return integerError("must be a whole number, not " + apierror.Shorten(text))
	case f < 0 && (target.CanUint() || f < -limit):
		return integerError("must not be negative, but is " + apierror.Shorten(text))
	case f > limit:
		return integerError("is too large: " + apierror.Shorten(text))
	case target.CanUint():
		target.SetUint(uint64(f))
	default:
		target.SetInt(int64(f))
	}
	return nil
}

// readStrings reads an object of strings. Of duplicate fields, the last one counts.
func readStrings(d *jsontext.Decoder, all *map[string]string) error {
	var raw json.RawMessage
	var values map[string]any
	if err := cmp.Or(readRaw(d, &raw), json.Unmarshal(raw, &values)); err != nil {
		return err
	}
	*all = make(map[string]string, len(values))
	for name, value := range values {
		var ok bool
		if (*all)[name], ok = value.(string); !ok {
			return fmt.Errorf("is invalid: %q must be a string", apierror.Shorten(name))
		}
	}
	return nil
}
