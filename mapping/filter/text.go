package filter

import (
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf16"
)

// holds reports whether the body, as written or unescaped, contains the lower-case text.
func holds(body json.RawMessage, lower string) bool {
	s := text(body)
	if strings.Contains(strings.ToLower(s), lower) {
		return true
	}
	// A string may itself be JSON, or may have backslashes of its own.
	if !strings.Contains(s, `\`) || body[0] == '"' && !json.Valid([]byte(s)) {
		return false
	}
	return strings.Contains(strings.ToLower(unescape(s)), lower)
}

// text returns a string without its quotes, and any other JSON value as it is.
func text(raw json.RawMessage) string {
	var s string
	if len(raw) > 0 && raw[0] == '"' && json.Unmarshal(raw, &s) == nil {
		return s
	}
	return string(raw)
}

var escapes = map[byte]byte{'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// unescape replaces the escapes in valid JSON by their characters.
func unescape(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for {
		plain, rest, found := strings.Cut(s, `\`)
		b.WriteString(plain)
		if !found {
			return b.String()
		}
		c := rest[0]
		s = rest[1:]
		if c != 'u' {
			if control, ok := escapes[c]; ok {
				c = control
			}
			b.WriteByte(c)
			continue
		}
		r := unit(s)
		s = s[4:]
		if utf16.IsSurrogate(r) {
			// Half of a pair reads as U+FFFD.
			r = utf16.DecodeRune(r, follower(s))
			if r != '\ufffd' {
				s = s[len(`\u0000`):]
			}
		}
		b.WriteRune(r)
	}
}

// unit returns the UTF-16 unit of four hexadecimal digits.
func unit(s string) rune {
	n, _ := strconv.ParseUint(s[:4], 16, 16) // the JSON is valid
	return rune(n)
}

// follower returns the unit of the escape at the start of s, or 0.
func follower(s string) rune {
	if rest, ok := strings.CutPrefix(s, `\u`); ok {
		return unit(rest)
	}
	return 0
}
