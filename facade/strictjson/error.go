package strictjson

import (
	"fmt"
	"unicode/utf8"
)

// Error explains why a text was rejected. The sender may see it.
type Error struct {
	// Syntax is true if the text is no JSON or UTF-8, or is nested too deeply. Otherwise the JSON
	// has something that the reader does not take.
	Syntax bool
	Text   string
}

func (e *Error) Error() string { return e.Text }

// ElementError identifies which element of an array was rejected.
type ElementError struct {
	Array string // the caller's name for the array
	Index int
	Err   error
}

func (e *ElementError) Error() string {
	return fmt.Sprintf("element %d of %s: %v", e.Index+1, e.Array, e.Err)
}

func (e *ElementError) Unwrap() error { return e.Err }

func syntax(format string, args ...any) error {
	return &Error{Syntax: true, Text: fmt.Sprintf(format, args...)}
}

func shape(format string, args ...any) error {
	return &Error{Text: fmt.Sprintf(format, args...)}
}

// maxShownName is how many bytes of a field's name an error repeats.
const maxShownName = 64

func shown(name []byte) string {
	if len(name) <= maxShownName {
		return string(name)
	}
	cut := maxShownName
	for cut > 0 && !utf8.RuneStart(name[cut]) {
		cut--
	}
	return string(name[:cut]) + "..."
}
