// Package api has the requests, responses and error table of the REST API, as openapi.yaml describes them. The server, the client
// and the CLI share these types. In a request, a nil field is absent, and so is null unless the field is Nullable.
//
// The types are written by hand. A generator would need Go annotations in the published openapi.yaml, for raw message bodies, the
// order of fields and the many unnamed schemas. The tests of package facade check requests and responses against that file.
package api

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// Nullable is a request field in which null differs from an absent value.
type Nullable[T any] struct {
	Given bool
	Value *T // nil for null
}

func Set[T any](value T) Nullable[T] { return Nullable[T]{true, &value} }

// OrZero returns the value, or the zero value if the field is null or absent.
func (n Nullable[T]) OrZero() T { return Value(n.Value) }

// Over returns the value after a change: old if the field is absent, and the zero value if it is null.
func (n Nullable[T]) Over(old T) T {
	if n.Given {
		return n.OrZero()
	}
	return old
}

func (n Nullable[T]) MarshalJSON() ([]byte, error) { return json.Marshal(n.Value) }

func (n *Nullable[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	n.Given = true
	return jsonv2.UnmarshalDecode(d, &n.Value)
}

// Marshal is json.Marshal without HTML escapes.
func Marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// Value returns the value of an optional field, or the zero value.
func Value[T any](field *T) (zero T) { return ValueOr(field, zero) }

// ValueOr returns the value of an optional field, or the fallback.
func ValueOr[T any](field *T, fallback T) T {
	if field == nil {
		return fallback
	}
	return *field
}

// UnlessZero returns nil for the zero value, so that the field is omitted.
func UnlessZero[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}
	return &value
}

// Ref identifies a queue, a topic or a consumer group.
type Ref struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// Error is the body of an error response. All fields are strings, because the official client cannot read other types.
type Error struct {
	Code          string `json:"error_code"`
	Message       string `json:"error_msg"`
	LegacyCode    string `json:"code"`
	LegacyMessage string `json:"message"`
	RequestID     string `json:"request_id"`
}

// Problem is the body of an error response of the admin API, as in RFC 9457.
type Problem struct {
	Type      string `json:"type"`
	Title     string `json:"title"`
	Status    int    `json:"status"`
	Detail    string `json:"detail"`
	Code      string `json:"code"`
	RequestID string `json:"request_id"`
}
