package stored

import (
	"bytes"
	"encoding/json"
	"iter"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// UnknownFields are the fields of a stored JSON object that this version does not know. They are JSON
// without the braces. A type that is read and written back embeds UnknownFields and has these methods:
//
//	type plainRecord record
//
//	func (r *record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r), &r.Members) }
//	func (r record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r), r.Members) }
type UnknownFields string

// Read decodes an object into a pointer to a struct without methods. It puts the fields that the
// struct does not have into unknown.
func Read(text []byte, into any, unknown *UnknownFields) error {
	if err := json.Unmarshal(text, into); err != nil {
		return err
	}
	known := membersOf(reflect.TypeOf(into).Elem())
	var more []byte
	for name, member := range members(text) {
		if known[string(name)] || known[strings.ToLower(plain(name))] {
			continue
		}
		if len(more) > 0 {
			more = append(more, ',')
		}
		more = append(more, member...)
	}
	*unknown = UnknownFields(more)
	return nil
}

// members yields the name and the whole text of each field of an object, which must be valid JSON.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, member []byte) bool) {
		begin, end, colon, depth := 0, 0, 0, 0
		for i := 0; i < len(object); i++ {
			switch c := object[i]; {
			case c == '"':
				if depth == 1 && begin == 0 {
					begin = i
				}
				for i++; object[i] != '"'; i++ {
					if object[i] == '\\' {
						i++
					}
				}
				if depth == 1 && colon == 0 {
					colon = i // the name ends here
				}
				end = i + 1
			case c == '{' || c == '[':
				depth++
			case depth == 1 && (c == ',' || c == '}'):
				if begin > 0 && !yield(object[begin+1:colon], object[begin:end]) {
					return
				}
				begin, colon = 0, 0
			case c == '}' || c == ']':
				depth--
				end = i + 1
			case c > ' ':
				end = i + 1
			}
		}
	}
}

// plain returns a name without escapes.
func plain(name []byte) (s string) {
	if !bytes.ContainsRune(name, '\\') || json.Unmarshal(slices.Concat([]byte{'"'}, name, []byte{'"'}), &s) != nil {
		return string(name)
	}
	return s
}

// Write encodes a struct without methods, and adds the unknown fields.
func Write(from any, unknown UnknownFields) ([]byte, error) {
	b, err := json.Marshal(from)
	if err != nil || unknown == "" {
		return b, err
	}
	b = bytes.TrimSuffix(b, []byte("}"))
	if len(b) > 1 {
		b = append(b, ',')
	}
	return append(append(b, unknown...), '}'), nil
}

var knownMembers sync.Map // from reflect.Type to map[string]bool

// membersOf returns the JSON names of a struct's fields, also in small letters because
// encoding/json ignores case.
func membersOf(t reflect.Type) map[string]bool {
	if known, ok := knownMembers.Load(t); ok {
		return known.(map[string]bool)
	}
	known := make(map[string]bool)
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case !f.IsExported() || name == "-" || f.Anonymous && name == "":
			continue
		case name == "":
			name = f.Name
		}
		known[name], known[strings.ToLower(name)] = true, true
	}
	knownMembers.Store(t, known)
	return known
}
