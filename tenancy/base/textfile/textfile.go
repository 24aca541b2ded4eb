// Package textfile reads secret, token and key files as editors, shells and templates leave them. Rules for file modes and pipes are left
// to the callers. It also has the rules for durations, numbers and quotes that all files and flags share. No error quotes a file's content.
package textfile

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	byteOrderMark = "\ufeff"
	endOfFile     = "\x1a" // Ctrl-Z, which the Windows copy command appends
	pemBegin      = "-----BEGIN "
	maxPEM        = 4 << 20
)

// Read returns the text of a secret, token or key file of at most limit bytes, without byte order marks and surrounding whitespace.
// It rejects a file that is empty, is not text, or holds only a template variable.
func Read(r io.Reader, limit int64) ([]byte, error) { return read(r, limit, Decode) }

// ReadPEM is Read for certificates and private keys. It also accepts indented and concatenated files, and comments in any encoding.
// It rejects a corrupt block, which the standard library would skip.
func ReadPEM(r io.Reader) ([]byte, error) { return read(r, maxPEM, decodePEM) }

// ReadPEMFile is ReadPEM for a path. Every error is an *fs.PathError.
func ReadPEMFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // read only
	text, err := ReadPEM(f)
	if _, named := errors.AsType[*fs.PathError](err); err != nil && !named {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}

func read(r io.Reader, limit int64, decode func([]byte) ([]byte, error)) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("the file is larger than %d bytes", limit)
	}
	text, err := decode(data)
	if err != nil {
		return nil, err
	}
	switch value := Trim(string(text)); {
	case value == "":
		return nil, errors.New("the file is empty")
	case IsVariable(value):
		return nil, errors.New("the file contains a template variable instead of its value")
	default:
		return []byte(value), nil
	}
}

// Trim removes whitespace, byte order marks and end-of-file marks around a value that was read from a file.
func Trim(value string) string {
	return strings.TrimFunc(value, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(byteOrderMark+endOfFile, r) })
}

var (
	quoted = regexp.MustCompile(`^(?:".*"|'.*'|“.*”|‘.*’)$`)
	// wrappedBase64 matches a long secret from openssl or base64.
	wrappedBase64 = regexp.MustCompile(`^(?:whsec_)?(?:[A-Za-z0-9+/]{64,76}\r?\n)+[A-Za-z0-9+/=]+$`)
)

// CheckValue returns an error if the result of Read seems to be more than one value. Read does not remove the excess, because a
// secret that is in use may include it.
func CheckValue(value string) error {
	switch {
	case wrappedBase64.MatchString(value):
	case strings.ContainsAny(value, "\r\n"):
		return errors.New("the file has several lines; it must contain only the value, on one line")
	case quoted.MatchString(value):
		return errors.New("the value is in quotes; remove them")
	case strings.ContainsFunc(value, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf) }):
		return errors.New("the value contains an invisible character; remove it")
	}
	return nil
}

// NewReader removes a leading byte order mark, and converts UTF-16 that has one to UTF-8. Other input passes unchanged.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, utf.BOMOverride(transform.Nop)) }

// Decode returns a file as UTF-8 without byte order marks in front. It rejects the encodings that NewReader does not convert.
func Decode(data []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(data)))
	n, wasUTF8 := 0, utf8.Valid(data)
	for line := range bytes.Lines(text) {
		switch n++; {
		case !utf8.Valid(line), !wasUTF8 && bytes.Contains(line, []byte("\ufffd")): // which replaces invalid UTF-16
			return nil, fmt.Errorf("line %d: invalid UTF-8: save the file as UTF-8", n)
		case bytes.IndexByte(line, 0) >= 0:
			return nil, fmt.Errorf("line %d: binary data: save the file as UTF-8 text", n)
		}
	}
	return bytes.TrimLeft(text, byteOrderMark), err
}

// pemLines also separates files that were concatenated without a line break.
var pemLines = strings.NewReplacer("\r\n", "\n", "\r", "\n", byteOrderMark, "\n", "-----"+pemBegin, "-----\n"+pemBegin)

func decodePEM(data []byte) ([]byte, error) {
	data, _ = io.ReadAll(NewReader(bytes.NewReader(data)))              // neither reader can fail
	if bytes.Contains(data, []byte("-\x00B\x00E\x00G\x00I\x00N\x00")) { // as after >> in Windows PowerShell
		return nil, errors.New("the file contains UTF-16 without a leading byte order mark: save it as UTF-8")
	}
	var text []byte
	for line := range strings.Lines(pemLines.Replace(string(data))) {
		text = append(append(text, '\n'), Trim(line)...)
	}
	for i, part := range bytes.Split(text, []byte("\n"+pemBegin))[1:] {
		if block, _ := pem.Decode(append([]byte(pemBegin), part...)); block == nil {
			return nil, fmt.Errorf("PEM block %d is incomplete or corrupt", i+1)
		}
	}
	return text, nil
}

// The first pattern is unmistakable. The others count only as a whole value, because passwords and URLs can contain them.
var (
	embeddedVariable = regexp.MustCompile(`\$\{[A-Za-z_][\w.]*(?:[:?-][^{}\n]*)?\}|\$?\{\{-? [^{}\n]+ -?\}\}|<no value>`)
	wholeVariable    = regexp.MustCompile(`^["']?(?:` + embeddedVariable.String() +
		`|\{\{[\w.]+\}\}|\$[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+|\$[A-Z]{3,15}|\$env:\w+|\$\([\w ./-]+\)|%[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+%|%[A-Z]{3,14}%)["']?$`)
)

// IsVariable reports whether a value is a variable that a shell or template did not expand, such as ${NAME} or {{ .name }}.
func IsVariable(value string) bool { return wholeVariable.MatchString(value) }

// HasVariable reports whether a value is or contains such a variable.
func HasVariable(value string) bool {
	return strings.ContainsAny(value, "${<%") && (IsVariable(value) || embeddedVariable.MatchString(value))
}

// Day is the largest unit of a duration.
const Day = 24 * time.Hour

var (
	leadingDays = regexp.MustCompile(`^(\d+)d(\d.*)?$`)
	errDuration = errors.New("expected a duration such as 30s, 5m, 12h, 7d or 1d12h")
)

// ParseDuration is time.ParseDuration with optional leading whole days, as in 7d or 1d12h, for flags, definitions and configuration.
func ParseDuration(text string) (time.Duration, error) {
	var days int64
	if m := leadingDays.FindStringSubmatch(text); m != nil {
		days, _ = strconv.ParseInt(m[1], 10, 64) // too many digits give the maximum, which is rejected below
		text = cmp.Or(m[2], "0")
	}
	rest, err := time.ParseDuration(text)
	if err != nil || days > int64((math.MaxInt64-max(rest, 0))/Day) {
		return 0, errDuration
	}
	return time.Duration(days)*Day + rest, nil
}

// groupedNumber requires a trailing zero, which a decimal fraction does not need and an export never has.
var groupedNumber = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}\.\d\d0$`)

// CheckNumber rejects a number such as 1.000 or 2.500, whose point may be a thousands separator.
func CheckNumber(text string) error {
	if groupedNumber.MatchString(text) {
		return errors.New(`"." could be a thousands separator or a decimal point: remove the separator, or the trailing zeros`)
	}
	return nil
}

// TypographicQuotes are the characters that word processors and chat programs substitute for " and '.
const TypographicQuotes = "“”„‘’‚«»"

// CheckQuotes rejects an unquoted YAML value that starts with a typographic quote, which YAML would keep as part of the value.
func CheckQuotes(value string) error {
	if first, _ := utf8.DecodeRuneInString(value); strings.ContainsRune(TypographicQuotes, first) {
		return errors.New(`typographic quotes become part of the value: replace them with " or ', or put the whole value in such quotes`)
	}
	return nil
}
