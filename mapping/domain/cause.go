package domain

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Limits of counting dead-letter causes.
const (
	MaxCauses       = 100 // listed
	MaxCauseLetters = 100_000
	MaxCauseBytes   = 256 << 20
	MaxCauseTime    = 8 * time.Second
	maxCauseLength  = 160 // characters
)

// Causes counts dead letters by cause.
type Causes struct {
	Causes   []Cause // most frequent first
	Counted  int64   // including dead letters whose cause is not listed
	Complete bool    // false if a limit ended the scan
}

// Cause describes the dead letters whose reasons have the same CauseOf.
type Cause struct {
	Cause   string
	Count   int64
	Example string    // the reason of the newest
	Last    time.Time // when the newest was dead-lettered
}

var (
	// idPattern matches UUIDs and words that contain a digit.
	idPattern     = regexp.MustCompile(`[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:alpha:]]*\d[[:alnum:]]*`)
	numberPattern = regexp.MustCompile(`\d+(?:\.\d+)*`)
	statusPattern = regexp.MustCompile(`^` + statusPrefix + `\d{3}$`)
)

const statusPrefix = "the endpoint returned HTTP "

// StatusReason is the failure reason for a response of an HTTP target. CauseOf does not mask its status.
func StatusReason(status int) string { return statusPrefix + strconv.Itoa(status) }

// CauseOf returns the first line of a failure reason with numbers and IDs masked. The result is never empty.
func CauseOf(reason string) string {
	if statusPattern.MatchString(reason) {
		return reason
	}
	line, _, _ := strings.Cut(strings.TrimSpace(reason), "\n")
	line = strings.Join(strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
	line = idPattern.ReplaceAllStringFunc(line, func(word string) string {
		hex := strings.Trim(word, "0123456789abcdefABCDEF-") == ""
		if strings.Trim(word, "0123456789") != "" && len(word) >= 8 && (hex || len(numberPattern.FindAllString(word, 2)) > 1) {
			return "<id>"
		}
		return word
	})
	masked := []rune(numberPattern.ReplaceAllString(line, "<n>"))
	return cmp.Or(string(masked[:min(len(masked), maxCauseLength)]), "unknown")
}

// Where also requires a filter variable to have a value, unless the value is empty. The condition becomes part of Filter so that
// a node of an earlier version fails a job that it takes over; it would ignore a new field and move every dead letter.
func (s Search) Where(variable, value string) Search {
	condition := variable + " == " + strconv.Quote(value)
	switch {
	case value == "":
	case s.Filter == "":
		s.Filter = condition
	default:
		s.Filter = condition + " && (" + s.Filter + "\n)" // the filter may end with a comment
	}
	return s
}
