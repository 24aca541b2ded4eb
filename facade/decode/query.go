package decode

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"dms/tenancy/base/errcode"
)

// Query reads the parameters of a URL. Unknown parameters are ignored, and an empty one counts as absent. An invalid value
// does not stop reading: Err holds the first error, and the handler must check it before it acts.
type Query struct {
	url.Values
	Err error
}

// Reject records err if it is the first error.
func (q *Query) Reject(err error) {
	if q.Err == nil {
		q.Err = err
	}
}

// Single returns the value of a parameter that may be given once.
func (q *Query) Single(name string) string {
	if len(q.Values[name]) > 1 {
		q.Reject(errcode.Errorf(errcode.BadParameters, "%s is given more than once", name))
	}
	return q.Get(name)
}

// Choice returns one of two values. The first is the default.
func (q *Query) Choice(name, first, second string) string {
	switch v := q.Single(name); v {
	case first, second:
		return v
	case "":
	default:
		q.Reject(errcode.Errorf(errcode.BadParameters, "%s must be %q or %q", name, first, second))
	}
	return first
}

// Flag reads a boolean, ignoring case, because some clients capitalize it.
func (q *Query) Flag(name string, fallback bool) bool {
	v := q.Single(name)
	if v == "" {
		return fallback
	}
	yes := strings.EqualFold(v, "true")
	if !yes && !strings.EqualFold(v, "false") {
		q.Reject(errcode.Errorf(errcode.BadParameters, "%s must be true or false", name))
	}
	return yes
}

// Int reads a whole number from minimum to maximum, and rejects other values with the code.
func (q *Query) Int(name string, fallback, minimum, maximum int, code errcode.Code) int {
	v := q.Single(name)
	if v == "" {
		return fallback
	}
	n, err := strconv.Atoi(v)
	switch {
	case err == nil && n >= minimum && n <= maximum:
	case code == errcode.BadParameters, code == errcode.BadMaxMessages:
		q.Reject(errcode.Errorf(code, "%s must be %d to %d", name, minimum, maximum))
	default:
		q.Reject(&errcode.Error{Code: code})
	}
	return n
}

// Seconds reads a duration in whole seconds.
func (q *Query) Seconds(name string, fallback time.Duration, minimum, maximum int, code errcode.Code) time.Duration {
	return time.Duration(q.Int(name, int(fallback/time.Second), minimum, maximum, code)) * time.Second
}

// Time reads an RFC 3339 time, or zero if absent. It accepts a space for the zone's plus, which many clients do not escape.
func (q *Query) Time(name string) time.Time {
	v := q.Single(name)
	if v == "" {
		return time.Time{}
	}
	t, err := time.Parse(time.RFC3339, strings.ReplaceAll(v, " ", "+"))
	if err != nil {
		q.Reject(errcode.Errorf(errcode.BadParameters, "%s must be a time such as 2026-01-31T12:00:00Z", name))
	}
	return ClampTime(t)
}

// UnixMillis reads a Unix time in milliseconds.
func (q *Query) UnixMillis(name string, fallback time.Time) time.Time {
	v := q.Single(name)
	if v == "" {
		return fallback
	}
	ms, err := strconv.ParseInt(v, 10, 64)
	if err != nil || ms < 0 || ms > 1<<50 {
		q.Reject(errcode.Errorf(errcode.BadParameters, "%s must be a Unix time in milliseconds", name))
	}
	return ClampTime(time.UnixMilli(ms))
}

// ClampTime returns the nearest time that fits JetStream's Unix nanoseconds. Users write extreme times for the start or the end.
func ClampTime(t time.Time) time.Time {
	first, last := time.Unix(0, 0), time.Unix(1<<32, 0) // in 2106
	switch {
	case t.Before(first):
		return first
	case t.After(last):
		return last
	}
	return t
}
