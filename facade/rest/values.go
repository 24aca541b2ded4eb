package rest

import (
	"math"
	"strconv"
	"time"
)

// count is a counter in a response. It is capped at 32 bits, because the official clients fail on larger numbers.
type count int64

// millis is a Unix time in milliseconds, truncated to a full second.
type millis time.Time

// unixMillis is a Unix time in milliseconds.
type unixMillis int64

func unixMillisOf(t time.Time) unixMillis { return unixMillis(t.UnixMilli()) }

// unixMillisOrNil returns nil for the zero time.
func unixMillisOrNil(t time.Time) *unixMillis {
	if t.IsZero() {
		return nil
	}
	return new(unixMillisOf(t))
}

// timestamp is a time in RFC 3339 format, in UTC, with millisecond precision.
type timestamp time.Time

func (m timestamp) MarshalText() ([]byte, error) {
	return time.Time(m).UTC().Truncate(time.Millisecond).AppendFormat(nil, time.RFC3339Nano), nil
}

// timestampOrNil returns nil for the zero time.
func timestampOrNil(t time.Time) *timestamp {
	if t.IsZero() {
		return nil
	}
	return new(timestamp(t))
}

func timeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

func (n count) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, min(max(int64(n), 0), math.MaxInt32), 10), nil
}

func (t millis) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, time.Time(t).Unix()*1000, 10), nil
}
