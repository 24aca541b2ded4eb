package lines

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"dms/tenancy/base/errcode"
)

const (
	isWide        = "UTF-16 or UTF-32: convert it to UTF-8"
	isCompressed  = "compressed: send plain text, or gzip with Content-Encoding: gzip"
	isArchive     = "an archive: send the files that it contains"
	isBinary      = "binary data: send UTF-8 text or JSON lines"
	isMessagePack = "MessagePack: send JSON lines (in Fluent Bit, set format json_lines)"

	// sampleSize is how much of a body is searched for the control characters that confirm a signature.
	sampleSize = 1024
	// minEvidence is how many bytes it takes to tell text from random data.
	minEvidence = 16
)

// signatures identify binary formats, most of which can contain readable lines.
var signatures = []struct {
	offset       int
	magic, cause string
}{
	{0, "\x1f\x8b\x08", "gzip data: set Content-Encoding: gzip"},
	{0, "\x28\xb5\x2f\xfd", isCompressed}, // Zstandard
	{0, "\x04\x22\x4d\x18", isCompressed}, // LZ4
	{0, "\x78\x9c", isCompressed},         // zlib
	{0, "\xfd7zXZ\x00", isCompressed},
	{0, "7z\xbc\xaf\x27\x1c", isArchive},
	{0, "\xff\x06\x00\x00sNaPpY", isCompressed},
	{0, "PK\x03\x04", isArchive},
	{4, "1AY&SY", isCompressed}, // bzip2
	{257, "ustar\x00", isArchive},
	{257, "ustar  \x00", isArchive},
	{0, "\x92\xd7\x00", isMessagePack}, // a Fluent Bit record begins with a timestamp
	{0, "\x92\x92\xd7\x00", isMessagePack},
	{0, "\x7fELF", isBinary},
	{0, "\x89PNG\r\n", isBinary},
	{0, "\xff\xd8\xff", isBinary}, // JPEG
	{0, "%PDF-", isBinary},
	{0, "SQLite format 3\x00", isBinary},
	{0, "LPKSHHRH", isBinary}, // systemd journal
}

// checkIsText rejects a body that would be stored as garbage. Bad lines among good ones pass, and so does text in a legacy encoding.
func checkIsText(body []byte, subtype string) error {
	cause := knownFormat(body, subtype)
	if cause == "" && !hasTextLines(body) {
		switch {
		case looksWide(body):
			cause = isWide
		case looksBinary(body):
			cause = isBinary
		}
	}
	if cause != "" {
		return errcode.Errorf(errcode.BadEncoding, "the request body is %s", cause)
	}
	return nil
}

// knownFormat describes a body whose first bytes or media subtype name a binary format. Otherwise it returns "".
func knownFormat(body []byte, subtype string) string {
	sample := body[:min(len(body), sampleSize)]
	switch {
	case !slices.ContainsFunc(sample, isControl):
		return ""
	case hasWideMark(sample) && slices.Contains(sample[:min(len(sample), 10)], 0) && !restIsText(body):
		return isWide
	case strings.HasSuffix(subtype, "msgpack"):
		return isMessagePack
	case strings.HasSuffix(subtype, "protobuf") || subtype == "cbor":
		return isBinary
	}
	for _, s := range signatures {
		if bytes.HasPrefix(sample[min(s.offset, len(sample)):], []byte(s.magic)) {
			if s.cause != isCompressed && restIsText(body) { // a compressor may store short text unchanged
				return ""
			}
			return s.cause
		}
	}
	return ""
}

// restIsText reports whether only the first of several lines is binary.
func restIsText(body []byte) bool {
	_, rest, _ := bytes.Cut(body, []byte("\n"))
	return len(rest) >= minEvidence && isPlain(rest)
}

func isPlain(text []byte) bool { return !slices.ContainsFunc(text, isControl) && utf8.Valid(text) }

func hasWideMark(body []byte) bool {
	return bytes.HasPrefix(body, []byte("\xff\xfe")) || bytes.HasPrefix(body, []byte("\xfe\xff"))
}

// isControl reports whether b is a control character that terminal output does not use.
func isControl(b byte) bool { return b < '\a' || b > '\r' && b < ' ' && b != '\x1b' }

// hasTextLines reports whether a body has more plain text than binary data has by chance: one long line, or a third of its lines.
func hasTextLines(body []byte) bool {
	all, plain := 0, 0
	for line := range bytes.Lines(body) {
		if line = bytes.TrimRight(line, "\r\n"); len(line) == 0 {
			continue
		}
		all++
		if isPlain(line) {
			if plain++; len(line) >= minEvidence {
				return true
			}
		}
	}
	return plain*3 >= all
}

// looksWide detects UTF-16 by its byte order mark, or by mostly Latin, Greek, Cyrillic, Hebrew or Arabic characters.
func looksWide(body []byte) bool {
	if len(body)%2 == 0 && hasWideMark(body) && (slices.Contains(body, 0) || len(body) >= minEvidence && !utf8.Valid(body[2:])) {
		return true
	}
	var units int
	var high [2]int // by byte order
	for i := 0; i+1 < len(body); i += 2 {
		if body[i] == body[i+1] { // for example the NUL bytes after a log rotation
			continue
		}
		units++
		for order, b := range body[i : i+2] {
			if b == 0 || b >= 3 && b <= 6 {
				high[order]++
			}
		}
	}
	return units >= 2 && max(high[0], high[1])*3 > units*2
}

// looksBinary reports whether both control characters and invalid UTF-8 are frequent. Text has at most one of the two: separators,
// or a legacy encoding. Random data has about 9% and 40%.
func looksBinary(body []byte) bool {
	size, controls, invalid := 0, 0, 0
	for i := 0; i < len(body); {
		r, width := utf8.DecodeRune(body[i:])
		switch {
		case r == 0 && i > 0 && body[i-1] == 0: // a run counts once
			size--
		case isControl(body[i]):
			controls++
		case r == utf8.RuneError && width == 1:
			invalid++
		}
		size, i = size+width, i+width
	}
	return size >= minEvidence && controls >= max(size/50, 2) && invalid >= max(size/20, 2)
}
