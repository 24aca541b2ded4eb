package textfile

import (
	"cmp"
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Day is the largest unit of a duration.
const Day = 24 * time.Hour

var (
	leadingDays = regexp.MustCompile(`^(\d+)d(\d.*)?$`)
	errDuration = errors.New("expected a duration such as 30s, 5m, 12h, 7d or 1d12h")
)

// ParseDuration reads a duration in a flag, a definitions file or the configuration. It is time.ParseDuration with optional whole
// days in front, as in 7d or 1d12h.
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
