package yamlfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// Text returns a file as UTF-8 with line feeds and without a byte order mark. It converts UTF-16 that has a byte order mark,
// and rejects other encodings.
func Text(data []byte) (_ []byte, err error) {
	utf16 := bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
	if utf16 {
		if data, err = unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data); err != nil {
			return nil, err
		}
	}
	if bytes.IndexByte(data, '\r') >= 0 {
		data = bytes.ReplaceAll(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	n := 0
	for line := range bytes.Lines(data) {
		if n++; !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 || utf16 && bytes.ContainsRune(line, utf8.RuneError) {
			return nil, fmt.Errorf("line %d: invalid text encoding: save the file as UTF-8", n)
		}
	}
	return bytes.TrimLeft(data, "\ufeff"), nil
}

// invisible lists the characters that the library does not read as text. The first three end a line. After a byte order mark,
// the library can skip the first character of other lines.
const invisible = "\u0085\u2028\u2029\ufeff"

// checkLines rejects invisible characters and directives. It ignores quotes, so that these checks do not depend on the scanner.
func checkLines(text []byte) error {
	n := 0
	for line := range bytes.Lines(text) {
		n++
		if i := bytes.IndexAny(line, invisible); i >= 0 {
			r, _ := utf8.DecodeRune(line[i:])
			return fmt.Errorf(`line %d: invisible character %U: remove it, or write \u%04X in double quotes`, n, r, r)
		}
		if line[0] == '%' && string(bytes.TrimSpace(line)) != "%YAML 1.1" { // which is the default, and so has no effect
			return fmt.Errorf("line %d: YAML directives are not supported: remove the line that starts with %%", n)
		}
	}
	return nil
}

// withLikelyCause adds the first common pasting mistake in the file to a syntax error.
func withLikelyCause(err error, text []byte) error {
	n := 0
	for line := range bytes.Lines(text) {
		n++
		switch line = bytes.TrimLeft(line, " "); {
		case bytes.HasPrefix(line, []byte("\t")):
			return fmt.Errorf("%w (line %d is indented with a tab; use spaces)", err, n)
		case bytes.HasPrefix(line, []byte("```")):
			return fmt.Errorf("%w (line %d is a Markdown code fence; remove it)", err, n)
		case bytes.ContainsRune(line, '\u00a0'):
			return fmt.Errorf("%w (line %d contains a non-breaking space)", err, n)
		}
	}
	return err
}
