package lines

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"unicode/utf8"

	"dms/facade/decode"
	"dms/mapping/domain"
)

const (
	byteOrderMark = "\uFEFF"
	jsonSpace     = " \t\r\n"
	// maxPiece leaves room for the attributes that mark a piece of a split line.
	maxPiece = domain.MaxMessageSize - 256

	invalidJSONMark = `"invalid_json":"true",`
)

// converter passes the payloads of a body to emit. Its methods return false once emit has.
type converter struct {
	asJSON, splitArrays bool
	counts              *Counts
	emit                func(payload []byte) bool
}

func (c *converter) body(body []byte) bool {
	if c.asJSON {
		whole := bytes.Trim(bytes.TrimPrefix(body, []byte(byteOrderMark)), jsonSpace)
		if bytes.IndexByte(whole, '\n') >= 0 && json.Valid(whole) { // one indented document
			return c.line(whole)
		}
	}
	for line := range bytes.Lines(body) {
		line = bytes.TrimRight(line, "\r\n")
		line = bytes.TrimPrefix(line, []byte(byteOrderMark)) // RFC 5424 puts one before each message
		if len(line) > 0 && !c.line(line) {
			return false
		}
	}
	return true
}

func (c *converter) line(line []byte) bool {
	if !c.asJSON {
		return c.record(line)
	}
	value := bytes.Trim(line, jsonSpace)
	switch {
	case len(value) == 0:
		return true
	case value[0] == '[' && (c.splitArrays || encode(value, false, "") == nil) && isArray(value):
		return eachElement(value, c.record)
	}
	return c.record(line)
}

func (c *converter) record(text []byte) bool {
	valid := utf8.Valid(text)
	if !valid {
		c.counts.InvalidUTF8++
	}
	quote, marks := true, ""
	if c.asJSON {
		if value := bytes.Trim(text, jsonSpace); isValue(value, valid) {
			text, quote = value, false
		} else {
			c.counts.InvalidJSON++
			marks = invalidJSONMark
		}
	}
	if payload := encode(text, quote, marks); payload != nil {
		return c.emit(payload)
	}
	c.counts.Split++
	pieces, id := cut(text, valid), sha256.Sum256(text)
	for i, piece := range pieces {
		position := fmt.Sprintf(`"split_id":"%x","split_index":"%d","split_count":"%d",`, id[:16], i+1, len(pieces))
		if !c.emit(encode(piece, true, marks+position)) {
			return false
		}
	}
	return true
}

// isValue reports whether text is one JSON value, once its invalid UTF-8 is replaced.
func isValue(text []byte, validUTF8 bool) bool {
	if !validUTF8 {
		if len(text) > domain.MaxMessageSize { // too large to copy, and stored as strings, so its depth does not matter
			return json.Valid(text)
		}
		text = replaceInvalid(text)
	}
	return jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) && !decode.TooDeep(text)
}

func replaceInvalid(text []byte) []byte { return bytes.ToValidUTF8(text, []byte("\uFFFD")) }

// encode returns the payload for a JSON value, or for a string if quote is set. It returns nil if the message would be too large.
// marks holds attributes as JSON fields, each followed by a comma.
func encode(text []byte, quote bool, marks string) []byte {
	if len(text) > domain.MaxMessageSize {
		return nil
	}
	if !utf8.Valid(text) {
		marks += `"original_base64":"` + base64.StdEncoding.EncodeToString(text) + `",`
		text = replaceInvalid(text)
	}
	if quote {
		text, _ = jsontext.AppendQuote(make([]byte, 0, len(text)+2), text) // fails only for invalid UTF-8
	}
	var field, attributes string
	if marks != "" {
		field, attributes = `,"attributes":`, "{"+marks[:len(marks)-1]+"}"
	}
	if len(text)+len(attributes) > domain.MaxMessageSize {
		return nil
	}
	return slices.Concat([]byte(`{"body":`), text, []byte(field), []byte(attributes), []byte("}"))
}

// cut divides text between characters into pieces that each fit into a message as a string.
func cut(text []byte, validUTF8 bool) (pieces [][]byte) {
	start, size := 0, 0
	for i := 0; i < len(text); {
		r, width := utf8.DecodeRune(text[i:])
		escaped, original := escapedSize(r), 0
		if !validUTF8 {
			original = base64.StdEncoding.EncodedLen(i + width - start)
		}
		if size+escaped+original > maxPiece {
			pieces, start, size = append(pieces, text[start:i]), i, 0
		}
		size, i = size+escaped, i+width
	}
	return append(pieces, text[start:])
}

// escapedSize returns the most bytes that a character takes in a JSON string.
func escapedSize(r rune) int {
	switch {
	case r == '"' || r == '\\' || r == '\t':
		return 2
	case r < ' ' || r == '\u2028' || r == '\u2029':
		return len(`\u0000`)
	}
	return utf8.RuneLen(r)
}

// isArray reports whether text, which starts with a bracket, is a complete array, either empty or with a valid element: not "[INFO]".
func isArray(text []byte) bool {
	empty, anyValid := true, false
	return eachElement(text, func(element []byte) bool {
		empty, anyValid = false, anyValid || json.Valid(element)
		return len(element) > 0
	}) && (empty || anyValid)
}

// eachElement yields an array's elements unvalidated. It returns false if yield does, or if the array and the text end differently.
func eachElement(array []byte, yield func([]byte) bool) bool {
	start, depth, inString := 1, 0, false
	for i := 1; i < len(array); i++ {
		switch b := array[i]; {
		case b == '"':
			inString = !inString
		case inString:
			if b == '\\' {
				i++
			}
		case b == '[' || b == '{':
			depth++
		case depth > 0:
			if b == ']' || b == '}' {
				depth--
			}
		case b == ',':
			if !yield(bytes.Trim(array[start:i], jsonSpace)) {
				return false
			}
			start = i + 1
		case b == ']':
			last := bytes.Trim(array[start:i], jsonSpace)
			return i == len(array)-1 && (start == 1 && len(last) == 0 || yield(last))
		}
	}
	return false
}
