package rest

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"math"
	"strconv"
	"time"

	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

const defaultPage = 50

// maxSafeInteger is the largest whole number that every client can write in JSON.
const maxSafeInteger = 1<<53 - 1

func invalidf(format string, args ...any) error {
	return errcode.Errorf(errcode.BadManageBody, format, args...)
}

func checkSequence(n uint64) (uint64, error) {
	if n < 1 || n > maxSafeInteger {
		return 0, invalidf("a sequence must be a whole number from 1 to %d", uint64(maxSafeInteger))
	}
	return n, nil
}

func parseSequence(what, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 || n > maxSafeInteger {
		return 0, errcode.Errorf(errcode.BadParameters, "%s must be a whole number from 1 to %d", what, uint64(maxSafeInteger))
	}
	return n, nil
}

// optional parses a field that may be absent, which gives the zero value.
func optional[T, R any](field *T, parse func(T) (R, error)) (zero R, _ error) {
	if field == nil {
		return zero, nil
	}
	return parse(*field)
}

// optionalGroup parses a group ID. An empty string means no group.
func optionalGroup(id string) (domain.GroupID, error) {
	if id == "" {
		return "", nil
	}
	return domain.ParseGroupID(id)
}

// queryQueue parses a query parameter with a queue ID, which may be absent.
func queryQueue(c *middleware.Call, name string) (id domain.QueueID) {
	if text := c.Query.Single(name); text != "" {
		var err error
		id, err = c.ParseQueueID(text)
		c.Query.Reject(err)
	}
	return id
}

// queryGroup is queryQueue for a group ID.
func queryGroup(c *middleware.Call, name string) domain.GroupID {
	id, err := optionalGroup(c.Query.Single(name))
	c.Query.Reject(err)
	return id
}

// pageBounds returns the range of a list of n items that the query selects. Unless both parameters are valid, it is the whole list.
func pageBounds(q *decode.Query, n int) (from, to int) {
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

// convert returns the converted elements. The result is never nil, so that a response has an empty array instead of null.
func convert[T, R any](all []T, to func(T) R) []R {
	converted := make([]R, len(all))
	for i, element := range all {
		converted[i] = to(element)
	}
	return converted
}

// count caps a counter at 32 bits, because the official clients fail on larger numbers.
func count[N int | int64](n N) int64 { return min(max(int64(n), 0), math.MaxInt32) }

// timestamp returns a time in UTC with millisecond precision.
func timestamp(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

func timestampOrNil(t time.Time) *time.Time { return timeOrNil(timestamp(t)) }

func timeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

func unixMillisOrNil(t time.Time) *int64 {
	if t.IsZero() {
		return nil
	}
	return new(t.UnixMilli())
}

// mustJSON encodes a type of package api, which cannot fail.
func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		return []byte("{}")
	}
	return b
}

// unescapedJSON is mustJSON without HTML escapes, for text that people read.
func unescapedJSON(v any) []byte {
	b, _ := jsonv2.Marshal(v, jsontext.AllowInvalidUTF8(true))
	return b
}
