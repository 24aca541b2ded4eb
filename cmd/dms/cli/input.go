package cli

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"strings"
	"unicode/utf8"

	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/unicode"
)

// maxInput limits a line or file that holds one body. It exceeds the largest request of a send.
const maxInput = 1 << 20

const byteOrderMark = "\ufeff"

var errInputTooLarge = errors.New("the input is larger than 1 MiB; a message can have at most 512 KiB")

// input is one message body, or the error that ended the input.
type input struct {
	origin string // for example "line 3"
	text   string
	err    error
}

// decoded converts UTF-16 with a byte order mark to UTF-8, and passes other input through.
func decoded(r io.Reader) (_ io.Reader, utf16 bool) {
	b := bufio.NewReader(r)
	// A read error recurs on the next read.
	if mark, _ := b.Peek(2); string(mark) == "\xff\xfe" || string(mark) == "\xfe\xff" {
		return unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Reader(b), true
	}
	return b, false
}

// checkText rejects text in an unsupported encoding, which would be stored garbled.
func checkText(text string, utf16 bool) error {
	switch {
	case !utf8.ValidString(text):
		return errors.New("invalid UTF-8; convert text to UTF-8, or encode binary data as base64")
	case strings.ContainsRune(text, 0):
		return errors.New("unexpected NUL byte; convert text to UTF-8, or encode binary data as base64")
	case utf16 && strings.ContainsRune(text, utf8.RuneError): // the decoder's substitute for invalid input
		return errors.New("invalid UTF-16 or U+FFFD; convert the text to UTF-8")
	}
	return nil
}

// splitLines splits at LF and CRLF. A lone CR is data, unless the input has no LF in its first maxInput bytes.
func splitLines() bufio.SplitFunc {
	var end byte
	return func(data []byte, atEOF bool) (int, []byte, error) {
		switch {
		case end != 0:
		case bytes.IndexByte(data, '\n') >= 0:
			end = '\n'
		case atEOF || len(data) >= maxInput && bytes.IndexByte(data[:len(data)-1], '\r') >= 0:
			end = '\r'
		}
		if end == '\r' {
			if i := bytes.IndexByte(data, '\r'); i >= 0 {
				return i + 1, data[:i], nil
			}
		}
		return bufio.ScanLines(data, atEOF)
	}
}

// readLines yields each non-blank line as soon as it is complete.
func readLines(r io.Reader) iter.Seq[input] {
	return func(yield func(input) bool) {
		for _, line := range numberedLines(r, maxInput, errInputTooLarge) {
			if !yield(line) {
				return
			}
		}
	}
}

// numberedLines is readLines with line numbers, and a limit on the bytes of a line. A read error comes last, and has no text.
func numberedLines(r io.Reader, limit int, tooLong error) iter.Seq2[int, input] {
	return func(yield func(int, input) bool) {
		r, utf16 := decoded(r)
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, limit)
		lines.Split(splitLines())
		n := 1
		// After a read error the scanner returns what it has buffered, which may be half a line.
		for ; lines.Scan() && lines.Err() == nil; n++ {
			text := strings.TrimPrefix(lines.Text(), byteOrderMark) // concatenated files have several
			if strings.Trim(text, " \t\r") != "" && !yield(n, input{"line " + number(n), text, checkText(text, utf16)}) {
				return
			}
		}
		if err := lines.Err(); err != nil {
			if errors.Is(err, bufio.ErrTooLong) {
				err = tooLong
			}
			yield(n, input{origin: "line " + number(n), err: err})
		}
	}
}

// readText returns all of r as UTF-8 without a byte order mark.
func readText(r io.Reader) (string, error) {
	r, utf16 := decoded(r)
	data, err := io.ReadAll(io.LimitReader(r, maxInput+1))
	if err != nil {
		return "", err
	}
	if len(data) > maxInput {
		return "", errInputTooLarge
	}
	text := strings.TrimPrefix(string(data), byteOrderMark)
	for i, line := range strings.Split(text, "\n") {
		if err := checkText(line, utf16); err != nil {
			return "", fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return text, nil
}

// ReadStdin is readText for standard input. It returns on Ctrl-C.
func ReadStdin(cmd *cobra.Command) (string, error) {
	return interruptible(cmd.Context(), func() (string, error) { return readText(cmd.InOrStdin()) })
}

// readFile is readText for a path, where "-" means stdin.
func readFile(path string, stdin io.Reader) (string, error) {
	if path == "-" {
		return readText(stdin)
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // read only
	return readText(f)
}

// maxSecretFile is well above the longest secret, so the server reports the limit.
const maxSecretFile = 64 << 10

// readSecretFile returns the value in the file that a flag names, where "-" means stdin.
func readSecretFile(cmd *cobra.Command, flag, path string) (string, error) {
	return interruptible(cmd.Context(), func() (string, error) {
		secret, err := readValue(path, cmd.InOrStdin())
		if _, unopened := errors.AsType[*fs.PathError](err); unopened {
			return "", fmt.Errorf("--%s: %w", flag, err)
		} else if err != nil {
			return "", Usage(fmt.Sprintf("--%s: %v", flag, err))
		}
		return secret, nil
	})
}

// readValue returns the one value in a file. The path "-" means stdin, unless that is nil.
func readValue(path string, stdin io.Reader) (string, error) {
	if path != "-" || stdin == nil {
		f, err := os.Open(path)
		if err != nil {
			return "", err
		}
		defer f.Close() //nolint:errcheck // read only
		stdin = f
	}
	value, err := textfile.Read(stdin, maxSecretFile)
	if err == nil {
		err = textfile.CheckValue(string(value))
	}
	return string(value), err
}
