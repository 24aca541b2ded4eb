package apierror

import (
	"context"
	"errors"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

var rowsByCode = func() map[errcode.Code]Row {
	byCode := make(map[errcode.Code]Row)
	for _, row := range Rows() {
		byCode[row.Code] = row
	}
	return byCode
}()

// Lookup returns the row of an error and the message for the client. No other function turns errors into HTTP statuses.
func Lookup(err error) (Row, string) {
	if errors.Is(err, tenancy.ErrFrozen) {
		err = &errcode.Error{Code: errcode.ProjectFrozen}
	}
	row := rowsByCode[errcode.Internal]
	e, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			row = rowsByCode[errcode.Unavailable] // the operation may have been applied
		}
		return row, row.Message
	}
	if known, ok := rowsByCode[e.Code]; ok {
		row = known
	}
	message := row.Message
	if e.Message != "" && row.Code == e.Code {
		message = e.Message
	}
	if e.At != "" {
		message = e.At + ": " + message
	}
	return row, message
}

// Cause returns the part of err that only operators may see, or nil.
func Cause(err error) error {
	if e, ok := errors.AsType[*errcode.Error](err); ok {
		return e.Err
	}
	return err
}

// Is reports whether err has the code.
func Is(err error, code errcode.Code) bool {
	coded, ok := errors.AsType[*errcode.Error](err)
	return ok && coded.Code == code
}

// Unavailable marks an error that has no code as retryable.
func Unavailable(err error) error {
	if _, ok := errors.AsType[*errcode.Error](err); ok {
		return err
	}
	return errcode.Wrap(errcode.Unavailable, err)
}

// SendTooLarge returns the error for a send that exceeds the size limit. size is in bytes, or 0 if it is unknown.
func SendTooLarge(size int64) error {
	if size == 0 {
		return errcode.Errorf(errcode.MessageTooBig, "the messages are larger than the limit of %d bytes", domain.MaxMessageSize)
	}
	return errcode.Errorf(errcode.MessageTooBig, "the size of the messages is %d bytes, larger than the limit of %d bytes", size, domain.MaxMessageSize)
}

// Shorten truncates user input that an error message quotes.
func Shorten(s string) string {
	const maximum = 64
	for i := range s {
		if i >= maximum {
			return s[:i] + "..."
		}
	}
	return s
}
