package jsonstring

import (
	"math/bits"
	"unicode/utf8"
)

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
