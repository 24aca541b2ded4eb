package jsonstring

import (
	"bytes"
	"math/bits"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const hexDigits = "0123456789abcdef"

// The characters with a short escape, and the letter that follows the backslash for each.
var (
	escapeLetter = [utf8.RuneSelf]byte{'"': '"', '\\': '\\', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't'}
	escapedByte  = [utf8.RuneSelf]byte{'"': '"', '\\': '\\', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', '/': '/'}
)

// Append appends s in quotes, like a json.Encoder without HTML escaping.
func Append(dst []byte, s string) []byte { return appendQuoted(dst, s, false) }

// AppendHTMLSafe appends s in quotes, like json.Marshal.
func AppendHTMLSafe(dst []byte, s string) []byte { return appendQuoted(dst, s, true) }

func appendQuoted(dst []byte, s string, html bool) []byte {
	dst = append(dst, '"')
	copied := 0
	for i := 0; i < len(s); {
		r, size := rune(s[i]), 1
		if r < utf8.RuneSelf {
			if n := plain(s[i:], html); n > 0 {
				i += n
				continue
			}
		} else if r, size = utf8.DecodeRuneInString(s[i:]); size > 1 && r != '\u2028' && r != '\u2029' {
			i += size
			continue
		}
		dst = append(dst, s[copied:i]...)
		if r < utf8.RuneSelf && escapeLetter[r] != 0 {
			dst = append(dst, '\\', escapeLetter[r])
		} else {
			dst = append(dst, '\\', 'u', hexDigits[r>>12], hexDigits[r>>8&0xf], hexDigits[r>>4&0xf], hexDigits[r&0xf])
		}
		i += size
		copied = i
	}
	return append(append(dst, s[copied:]...), '"')
}

// Unquote decodes a JSON string with its quotes. The caller must have checked its syntax and that it is valid UTF-8.
// Half of a surrogate pair becomes U+FFFD.
func Unquote(literal []byte) string {
	rest := literal[1 : len(literal)-1]
	var out strings.Builder
	out.Grow(len(rest))
	for {
		i := bytes.IndexByte(rest, '\\')
		if i < 0 {
			out.Write(rest)
			return out.String()
		}
		out.Write(rest[:i])
		if letter := rest[i+1]; letter != 'u' {
			out.WriteByte(escapedByte[letter])
			rest = rest[i+2:]
			continue
		}
		r := hexRune(rest[i+2:])
		rest = rest[i+6:]
		if utf16.IsSurrogate(r) && bytes.HasPrefix(rest, []byte(`\u`)) {
			if pair := utf16.DecodeRune(r, hexRune(rest[2:])); pair != utf8.RuneError {
				r, rest = pair, rest[6:]
			}
		}
		out.WriteRune(r) // writes U+FFFD for a surrogate
	}
}

// hexRune reads four hexadecimal digits.
func hexRune(digits []byte) (r rune) {
	for _, c := range digits[:4] {
		if c > '9' {
			c += 9 // "A" and "a" end in 1
		}
		r = r<<4 | rune(c&0xf)
	}
	return r
}

const (
	eachByte = 0x0101010101010101
	highBits = 0x8080808080808080
)

// Plain returns the length of the longest prefix of s that is ASCII and needs no escapes.
func Plain[T string | []byte](s T) int { return plain(s, false) }

// plain is Plain. If html is set, the prefix also ends at "<", ">" and "&".
func plain[T string | []byte](s T, html bool) int {
	i := 0
	for ; i+8 <= len(s); i += 8 {
		b := s[i : i+8]
		w := uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
			uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
		// A subtraction sets the high bit of an ASCII byte only if it underflows. The borrow can also mark later bytes, but
		// the first mark is exact.
		marks := w | (w - ' '*eachByte) | markEqual(w, '"') | markEqual(w, '\\')
		if html {
			marks |= markEqual(w, '<') | markEqual(w, '>') | markEqual(w, '&')
		}
		if marks &= highBits; marks != 0 {
			return i + bits.TrailingZeros64(marks)/8
		}
	}
	for ; i < len(s); i++ {
		if c := s[i]; c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' || html && (c == '<' || c == '>' || c == '&') {
			break
		}
	}
	return i
}

// markEqual makes the bytes of w that equal c underflow.
func markEqual(w, c uint64) uint64 { return (w ^ c*eachByte) - eachByte }
