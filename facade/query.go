package facade

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
)

// parameters are the query of a URL. Unknown parameters are ignored, and a parameter without a
// value counts as absent. If a value is wrong, reading goes on, and err is the first error. The
// handler must check err before it does anything.
type parameters struct {
	url.Values
	err error
}

// refuse notes an error, if it is the first.
func (q *parameters) refuse(err error) {
	if q.err == nil {
		q.err = err
	}
}

// single returns the value of a parameter that may be given once.
func (q *parameters) single(name string) string {
	if len(q.Values[name]) > 1 {
		q.refuse(dms.Errorf(dms.BadParameters, "%s is given more than once", name))
	}
	return q.Get(name)
}

// choice returns one of two words. The first one is the default.
func (q *parameters) choice(name, first, second string) string {
	switch v := q.single(name); v {
	case first, second:
		return v
	case "":
	default:
		q.refuse(dms.Errorf(dms.BadParameters, "%s must be %q or %q", name, first, second))
	}
	return first
}

// flag reads a boolean. Some clients write it with a capital letter.
func (q *parameters) flag(name string, absent bool) bool {
	v := q.single(name)
	if v == "" {
		return absent
	}
	yes := strings.EqualFold(v, "true")
	if !yes && !strings.EqualFold(v, "false") {
		q.refuse(dms.Errorf(dms.BadParameters, "%s must be true or false", name))
	}
	return yes
}

// number reads a whole number between least and most. Anything else is refused with the code.
func (q *parameters) number(name string, absent, least, most int, code dms.Code) int {
	v := q.single(name)
	if v == "" {
		return absent
	}
	n, err := strconv.Atoi(v)
	switch {
	case err == nil && n >= least && n <= most:
	case code == dms.BadParameters, code == dms.BadMaxMessages:
		q.refuse(dms.Errorf(code, "%s must be %d to %d", name, least, most))
	default:
		q.refuse(&dms.Error{Code: code})
	}
	return n
}

// seconds reads a duration in whole seconds.
func (q *parameters) seconds(name string, absent time.Duration, least, most int, code dms.Code) time.Duration {
	return time.Duration(q.number(name, int(absent/time.Second), least, most, code)) * time.Second
}

// time reads a time. If it is absent, the result is the zero time. Many clients write the plus
// before a time zone as it is, and in a URL that means a blank.
func (q *parameters) time(name string) time.Time {
	v := q.single(name)
	if v == "" {
		return time.Time{}
	}
	t, err := time.Parse(time.RFC3339, strings.ReplaceAll(v, " ", "+"))
	if err != nil {
		q.refuse(dms.Errorf(dms.BadParameters, "%s must be a time such as 2026-01-31T12:00:00Z", name))
	}
	return countable(t)
}

// labels reads labels of messages. Clients that cannot repeat a parameter join them with commas.
func (q *parameters) labels(names ...string) (all []string) {
	for _, name := range names {
		for label := range strings.SplitSeq(strings.Join(q.Values[name], ","), ",") {
			if label != "" {
				var err error
				all, err = addLabel(all, label)
				q.refuse(err)
			}
		}
	}
	return all
}

// countable returns the time, or the nearest one that can be counted in nanoseconds since 1970, as
// JetStream does. Some people write very early or late times for the beginning or the end.
func countable(t time.Time) time.Time {
	first, last := time.Unix(0, 0), time.Unix(1<<32, 0) // of 2106
	switch {
	case t.Before(first):
		return first
	case t.After(last):
		return last
	}
	return t
}

// page returns the part of a list of n that the query asks for. Without two valid parameters, that
// is the whole list.
func (q *parameters) page(n int) (from, to int) {
	size, err1 := strconv.Atoi(q.Get("page_size"))
	current, err2 := strconv.Atoi(q.Get("current_page"))
	if err1 != nil || err2 != nil || size < 1 || current < 1 {
		return 0, n
	}
	if current-1 > n/size {
		return n, n
	}
	from = min((current-1)*size, n)
	return from, min(from+min(size, n), n)
}
