package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// ToError converts a JetStream error to a errcode.Error. All such conversions go through it.
func ToError(err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*errcode.Error](err); ok {
		return own
	}
	switch jsclient.Code(err) {
	case jsclient.CodeAccountFull: // JetStream's usage lags behind deletions, and its limit behind a raised quota
		return &errcode.Error{Code: errcode.Unavailable, Message: errcode.ErrNoSpaceYet.Message, Err: errors.Join(errcode.ErrNoSpaceYet, err)}
	case jsclient.CodeTooManyStreams:
		return errcode.Wrap(errcode.QuotaExceeded, err)
	case jsclient.CodeNoStream:
		return errcode.Wrap(errcode.QueueNotFound, err)
	case jsclient.CodeNoConsumer:
		return errcode.Wrap(errcode.GroupNotFound, err)
	case jsclient.CodeSubjectsOverlap, jsclient.CodeNameTaken:
		return errcode.Wrap(errcode.QueueExists, err)
	case jsclient.CodeServerFull, jsclient.CodeStorageFull, jsclient.CodeStoreFailed, jsclient.CodeNoBatches:
		return errcode.Wrap(errcode.Unavailable, err)
	case jsclient.CodeTooLarge:
		return errcode.Wrap(errcode.MessageTooBig, err)
	}
	if errors.Is(err, tenancy.ErrNoProject) {
		// The project was just deleted, and its queues with it.
		return errcode.Wrap(errcode.QueueNotFound, err)
	}
	if Unreadable(err) || errors.Is(err, tenancy.ErrUnavailable) || errors.Is(err, context.Canceled) ||
		errors.Is(err, jsclient.ErrClosed) || errors.Is(err, nats.ErrConnectionClosed) || jsclient.IsTransient(err) {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	return errcode.Wrap(errcode.Internal, err)
}

// ErrNoRoom rejects an operation that would exceed the cluster's limit on replicated streams and consumers.
var ErrNoRoom = errcode.Errorf(errcode.QuotaExceeded, "the cluster has reached its limit of active queues: consume or delete some queues, or ask the operator to raise queues.max_active or add nodes")

// Has reports whether err is or wraps a errcode.Error with code c.
func Has(err error, c errcode.Code) bool {
	own, ok := errors.AsType[*errcode.Error](err)
	return ok && own.Code == c
}

// Read decodes a record, which about names in errors. After a stored.ErrUnreadable, the caller must not overwrite the record.
func (s *Project) Read(about string, value []byte, into any) error {
	err := json.Unmarshal(value, into)
	if err != nil {
		err = fmt.Errorf("%s: %w: %w", about, stored.ErrUnreadable, err)
	}
	return s.Host.Unreadable.Met(about, err)
}

// Unreadable reports whether err means that a single stored metadata record could not be decoded.
func Unreadable(err error) bool { return errors.Is(err, stored.ErrUnreadable) }
