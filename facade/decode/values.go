package decode

import (
	"errors"
	"math"
	"time"

	"dms/facade/strictjson"
	"dms/tenancy/base/errcode"
)

// Into reads a value into v.
func Into[T any](v *T, read func(*strictjson.Reader, string) (T, error)) func(*strictjson.Reader, string) error {
	return func(r *strictjson.Reader, name string) (err error) {
		*v, err = read(r, name)
		return err
	}
}

// IntoNew reads a value into a new variable, so that v stays nil if the field is absent.
func IntoNew[T any](v **T, read func(*strictjson.Reader, string) (T, error)) func(*strictjson.Reader, string) error {
	return func(r *strictjson.Reader, name string) error {
		got, err := read(r, name)
		*v = &got
		return err
	}
}

// Text reads a string into any string type.
func Text[T ~string](r *strictjson.Reader, name string) (T, error) {
	s, err := r.Text(name)
	return T(s), err
}

// Bool reads true or false.
func Bool(r *strictjson.Reader, name string) (bool, error) { return r.Bool(name) }

// Number reads any number.
func Number(r *strictjson.Reader, name string) (float64, error) { return r.Float(name) }

// Int returns a function that reads a whole number, and rejects other values with the code.
func Int(code errcode.Code) func(*strictjson.Reader, string) (int, error) {
	return func(r *strictjson.Reader, name string) (int, error) {
		f, err := r.Float(name)
		if e, ok := errors.AsType[*strictjson.Error](err); ok && !e.Syntax {
			return 0, errcode.Errorf(code, "%s", e.Text)
		}
		if err != nil {
			return 0, err
		}
		if f != math.Trunc(f) || math.Abs(f) > math.MaxInt32 {
			return 0, &errcode.Error{Code: code}
		}
		return int(f), nil
	}
}

// IntBetween returns a function that reads a whole number from minimum to maximum.
func IntBetween[T int | int64 | uint64](minimum, maximum int64) func(*strictjson.Reader, string) (T, error) {
	return func(r *strictjson.Reader, name string) (T, error) {
		f, err := r.Float(name)
		if err != nil {
			return 0, err
		}
		n := int64(f)
		if float64(n) != f || n < minimum || n > maximum {
			return 0, errcode.Errorf(errcode.BadManageBody, "%s must be a whole number from %d to %d", name, minimum, maximum)
		}
		return T(n), nil
	}
}

// Time reads an RFC 3339 time.
func Time(r *strictjson.Reader, name string) (time.Time, error) {
	text, err := r.Text(name)
	if err != nil {
		return time.Time{}, err
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || t.Year() < 1970 || t.Year() > 9999 {
		return time.Time{}, errcode.Errorf(errcode.BadManageBody, "%s must be a time like 2026-01-31T12:00:00Z", name)
	}
	return clampTime(t), nil
}

// clampTime returns the nearest time that JetStream can represent in Unix nanoseconds. Users write very early or late times to
// mean the beginning or the end.
func clampTime(t time.Time) time.Time {
	first, last := time.Unix(0, 0), time.Unix(1<<32, 0) // in 2106
	switch {
	case t.Before(first):
		return first
	case t.After(last):
		return last
	}
	return t
}
