package strictjson

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"

	"dms/facade/jsonstring"
)

// MaxDepth is how deeply objects and arrays may nest. Raw has a limit of its own.
const MaxDepth = 32

// Kind is the kind of a JSON value.
type Kind byte

// The kinds. Most are the first byte of the value.
const (
	End    Kind = 0 // no value: the text ends here
	Null   Kind = 'n'
	Bool   Kind = 't'
	Number Kind = '0'
	String Kind = '"'
	Array  Kind = '['
	Object Kind = '{'
	wrong  Kind = '?' // no JSON value starts like this
)

func (k Kind) String() string {
	switch k {
	case End:
		return "nothing"
	case Null:
		return "null"
	case Bool:
		return "a boolean"
	case Number:
		return "a number"
	case String:
		return "a string"
	case Array:
		return "an array"
	case Object:
		return "an object"
	}
	return "no JSON value"
}

// Reader reads one JSON text from start to end. Each method that reads a value advances past it.
// The text must not change while the reader or its results are in use.
type Reader struct {
	// Nullable names fields of the outermost object that are read even if they are null. All other
	// fields that are null count as absent.
	Nullable []string
	// Lenient skips unknown fields, and uses the last value of a repeated field.
	Lenient bool

	data  []byte
	pos   int
	depth int
	names []byte // field name being compared, when it had to be unescaped
}

// NewReader returns a reader of data. The caller limits the size of data.
func NewReader(data []byte) *Reader { return &Reader{data: data} }

// Kind returns the kind of the next value without reading it.
func (r *Reader) Kind() Kind {
	r.space()
	if r.pos >= len(r.data) {
		return End
	}
	switch c := r.data[r.pos]; {
	case c == '"', c == '[', c == '{', c == 'n':
		return Kind(c)
	case c == 't', c == 'f':
		return Bool
	case c == '-', c >= '0' && c <= '9':
		return Number
	}
	return wrong
}

// want fails unless the next value is of kind k.
func (r *Reader) want(k Kind, what string) error {
	switch got := r.Kind(); got {
	case k:
		return nil
	case End:
		return r.unexpected()
	case wrong:
		return r.unexpected()
	default:
		return shape("%s must be %v, not %v", what, k, got)
	}
}

// Object reads an object. For each field it calls member with the index of its name, and member
// must read the value. Unless the reader is lenient, unknown and repeated names are rejected, also names
// that differ only in case.
// There may be at most 64 names. Inside of the text, an empty array also counts as an empty object,
// because some languages have one type for both.
func (r *Reader) Object(what string, names []string, member func(i int) error) error {
	if r.depth > 0 && r.EmptyArray() {
		return nil
	}
	if err := r.want(Object, what); err != nil {
		return err
	}
	if err := r.enter(); err != nil {
		return err
	}
	defer r.leave()
	r.pos++
	if r.next() == '}' {
		r.pos++
		return nil
	}
	var seen uint64
	for {
		i, err := r.name(names)
		if err != nil {
			return err
		}
		if i == unknown {
			_, err = r.skip(MaxDepth)
		} else {
			if seen&(1<<i) != 0 && !r.Lenient {
				return shape("duplicate field %q", names[i])
			}
			seen |= 1 << i
			err = r.member(names[i], func() error { return member(i) })
		}
		if err != nil {
			return err
		}
		switch r.next() {
		case ',':
			r.pos++
			r.space()
		case '}':
			r.pos++
			return nil
		default:
			return r.unexpected()
		}
	}
}

// member reads the value of a field, unless it is null and counts as absent.
func (r *Reader) member(name string, read func() error) error {
	if r.depth > 1 || !slices.Contains(r.Nullable, name) {
		if absent, err := r.Null(); absent || err != nil {
			return err
		}
	}
	return read()
}

// unknown is the index of a name that a lenient reader skips.
const unknown = -1

// name reads a field name and the colon after it.
func (r *Reader) name(names []string) (int, error) {
	if r.next() != '"' {
		return 0, r.unexpected()
	}
	start := r.pos
	plain, err := r.string()
	if err != nil {
		return 0, err
	}
	got := r.data[start+1 : r.pos-1]
	if !plain {
		r.names = append(r.names[:0], jsonstring.Unquote(r.data[start:r.pos])...)
		got = r.names
	}
	if r.next() != ':' {
		return 0, r.unexpected()
	}
	r.pos++
	for i, name := range names {
		if string(got) == name {
			return i, nil
		}
	}
	if r.Lenient {
		return unknown, nil
	}
	for _, name := range names {
		if bytes.EqualFold(got, []byte(name)) {
			return 0, shape("field %q must be written %q", shown(got), name)
		}
	}
	return 0, shape("unknown field %q", shown(got))
}

// EmptyArray reads an array without elements if one is next. It reports whether it did.
func (r *Reader) EmptyArray() bool {
	if r.Kind() != Array {
		return false
	}
	start := r.pos
	if r.pos++; r.next() != ']' {
		r.pos = start
		return false
	}
	r.pos++
	return true
}

// Array reads an array. It calls element for each element, which must read the value. The error is
// an ElementError, unless the text is no JSON.
func (r *Reader) Array(what string, element func(i int) error) error {
	if err := r.want(Array, what); err != nil {
		return err
	}
	if err := r.enter(); err != nil {
		return err
	}
	defer r.leave()
	r.pos++
	if r.next() == ']' {
		r.pos++
		return nil
	}
	for i := 0; ; i++ {
		if err := element(i); err != nil {
			if e, ok := errors.AsType[*Error](err); ok && e.Syntax {
				return err
			}
			return &ElementError{Array: what, Index: i, Err: err}
		}
		switch r.next() {
		case ',':
			r.pos++
		case ']':
			r.pos++
			return nil
		default:
			return r.unexpected()
		}
	}
}

// Null reads a null if one is next. It reports whether it did.
func (r *Reader) Null() (bool, error) {
	if r.Kind() != Null {
		return false, nil
	}
	return true, r.literal("null")
}

// Bool reads a boolean.
func (r *Reader) Bool(what string) (bool, error) {
	if err := r.want(Bool, what); err != nil {
		return false, err
	}
	if r.data[r.pos] == 't' {
		return true, r.literal("true")
	}
	return false, r.literal("false")
}

// Text reads a string. Half of a surrogate pair becomes U+FFFD.
func (r *Reader) Text(what string) (string, error) {
	if err := r.want(String, what); err != nil {
		return "", err
	}
	start := r.pos
	plain, err := r.string()
	if err != nil {
		return "", err
	}
	if plain {
		return string(r.data[start+1 : r.pos-1]), nil
	}
	return jsonstring.Unquote(r.data[start:r.pos]), nil
}

// Float reads a number, or a string that contains only a number. If it is too large for float64, it
// becomes an infinity.
func (r *Reader) Float(what string) (float64, error) {
	if r.Kind() == String {
		text, err := r.Text(what)
		if err != nil {
			return 0, err
		}
		inner := NewReader([]byte(text))
		if inner.at(0) != '-' && (inner.at(0) < '0' || inner.at(0) > '9') || inner.number() != nil || inner.pos < len(text) {
			return 0, shape("%s must be a number, not the string %q", what, shown([]byte(text)))
		}
		return NewReader([]byte(text)).Float(what)
	}
	if err := r.want(Number, what); err != nil {
		return 0, err
	}
	start := r.pos
	if err := r.number(); err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(string(r.data[start:r.pos]), 64)
	if err != nil && !math.IsInf(f, 0) {
		return 0, syntax("invalid number: %v", err)
	}
	return f, nil
}

// Raw reads any value, and returns its bytes as they are. compact is their number without white
// space between values. The value may nest maxDepth deep, and may repeat fields.
func (r *Reader) Raw(maxDepth int) (raw []byte, compact int, err error) {
	r.space()
	start := r.pos
	blanks, err := r.skip(maxDepth)
	if err != nil {
		return nil, 0, err
	}
	raw = r.data[start:r.pos:r.pos]
	return raw, len(raw) - blanks, nil
}

// End fails unless nothing but white space is left.
func (r *Reader) End() error {
	r.space()
	if r.pos < len(r.data) {
		return syntax("unexpected data after the JSON value, at byte %d", r.pos+1)
	}
	return nil
}

func (r *Reader) enter() error {
	if r.depth++; r.depth > MaxDepth {
		return syntax("the JSON is nested more than %d deep", MaxDepth)
	}
	return nil
}

func (r *Reader) leave() { r.depth-- }
