package oidc

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

const maxDepth = 16 // of nested arrays and objects

// object is a JSON object with unique names. encoding/json would take the last duplicate, and read "ISS" as "iss".
type object map[string]json.RawMessage

// registeredNames may not occur in two spellings at the top level, because go-oidc decodes claims without regard to case.
var registeredNames = []string{"alg", "kid", "typ", "iss", "sub", "aud", "exp", "nbf", "iat", "jti", "nonce", "at_hash"}

func readObject(b []byte) (o object, err error) {
	if !utf8.Valid(b) {
		return nil, errors.New("not UTF-8")
	}
	// The decoder rejects duplicate names at any depth. The option admits an unpaired surrogate, as in a truncated display name.
	for d := jsontext.NewDecoder(bytes.NewBuffer(b), jsontext.AllowInvalidUTF8(true)); err == nil; _, err = d.ReadToken() {
		if d.StackDepth() > maxDepth {
			return nil, fmt.Errorf("nested deeper than %d", maxDepth)
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%.200s", err)
	}
	if json.Unmarshal(b, &o) != nil || o == nil {
		return nil, errors.New("not a single object")
	}
	seen := make(map[string]bool)
	for name := range o {
		if name = strings.ToLower(name); seen[name] {
			return nil, fmt.Errorf("name %q occurs twice", name)
		}
		seen[name] = slices.Contains(registeredNames, name)
	}
	return o, nil
}

// text reads an optional string of at most 255 bytes.
func (o object) text(name string, to *string) error {
	raw, ok := o[name]
	if !ok {
		return nil
	}
	if len(raw) == 0 || raw[0] != '"' {
		return fmt.Errorf("%s is not a string", name)
	}
	if err := json.Unmarshal(raw, to); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(*to) > 255 {
		return fmt.Errorf("%s has %d bytes, more than 255", name, len(*to))
	}
	return nil
}

// texts reads a string or an array of strings.
func (o object) texts(name string) ([]string, error) {
	raw := o[name]
	if len(raw) > 0 && raw[0] == '"' {
		var one string
		err := o.text(name, &one)
		return []string{one}, err
	}
	var many []*string
	if err := json.Unmarshal(raw, &many); err != nil {
		return nil, fmt.Errorf("%s is neither a string nor an array of strings", name)
	}
	all := make([]string, len(many))
	for i, s := range many {
		if s == nil {
			return nil, fmt.Errorf("%s has a null", name)
		}
		all[i] = *s
	}
	return all, nil
}

// date reads an optional number of seconds since 1970, and drops fractions.
func (o object) date(name string) (at time.Time, ok bool, err error) {
	raw, ok := o[name]
	if !ok {
		return time.Time{}, false, nil
	}
	if len(raw) == 0 || raw[0] < '0' || raw[0] > '9' {
		return time.Time{}, false, fmt.Errorf("%s is not a number of seconds", name)
	}
	var seconds float64
	if err := json.Unmarshal(raw, &seconds); err != nil {
		return time.Time{}, false, fmt.Errorf("%s: %w", name, err)
	}
	if seconds > 1e11 { // the year 5138
		return time.Time{}, false, fmt.Errorf("%s is out of range", name)
	}
	return time.Unix(int64(math.Floor(seconds)), 0).UTC(), true, nil
}
