package stored

import (
	"encoding/json"
	"encoding/json/jsontext"
)

// UnknownFields keeps the fields of a stored JSON object that this version does not know. Every struct of a record that is read
// and written back embeds it. Package encoding/json ignores the embed option, so a type that is encoded on its own, and not only
// inside another record, also needs these methods:
//
//	type plainRecord record
//
//	func (r *record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r)) }
//	func (r record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r)) }
type UnknownFields struct {
	Unknown jsontext.Value `json:",embed"`
}

// Read replaces a record with the decoded text, by the rules of encoding/json.
func Read[T any](text []byte, into *T) error {
	*into = *new(T) // the decoder would append to the unknown fields
	return json.Unmarshal(text, into)
}

// Write encodes a record by the rules of encoding/json, with the unknown fields last.
func Write(record any) ([]byte, error) { return json.Marshal(record) }
