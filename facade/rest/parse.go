package rest

import (
	"strconv"

	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/strictjson"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// defaultPage is how many records or projects a page has by default.
const defaultPage = 50

// maxSafeInteger is the largest whole number that every client can write in JSON.
const maxSafeInteger = 1<<53 - 1

// parseSequenceNumber reads the sequence number of a message.
func parseSequenceNumber(r *strictjson.Reader, name string) (uint64, error) {
	return decode.IntBetween[uint64](1, maxSafeInteger)(r, name)
}

func parseSequence(what, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 || n > maxSafeInteger {
		return 0, errcode.Errorf(errcode.BadParameters, "%s must be a whole number from 1 to %d", what, uint64(maxSafeInteger))
	}
	return n, nil
}

// optionalGroup reads a group ID. An empty string means no group.
func optionalGroup(r *strictjson.Reader, name string) (domain.GroupID, error) {
	s, err := r.Text(name)
	if err != nil || s == "" {
		return "", err
	}
	return domain.ParseGroupID(s)
}

// withCall binds a field parser that checks permissions to a call.
func withCall[T any](c *middleware.Call, parse func(*middleware.Call, *strictjson.Reader, string) (T, error)) func(*strictjson.Reader, string) (T, error) {
	return func(r *strictjson.Reader, name string) (T, error) { return parse(c, r, name) }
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
