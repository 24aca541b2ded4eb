package apierror

import (
	"errors"

	"dms/mapping/dms"
)

// Unavailable marks an error that has no code as retryable.
func Unavailable(err error) error {
	if _, ok := errors.AsType[*dms.Error](err); ok {
		return err
	}
	return dms.Wrap(dms.Unavailable, err)
}

// SendTooLarge returns the error for a send that exceeds the size limit. size is in bytes, or 0 if it is unknown.
func SendTooLarge(size int64) error {
	if size == 0 {
		return dms.Errorf(dms.MessageTooBig, "the messages are larger than the limit of %d bytes", dms.MaxMessageSize)
	}
	return dms.Errorf(dms.MessageTooBig, "the size of the messages is %d bytes, larger than the limit of %d bytes", size, dms.MaxMessageSize)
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
