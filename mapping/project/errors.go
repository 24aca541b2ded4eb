package project

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/stored"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

// ToError converts a JetStream error to a dms.Error. All such conversions go through it.
func ToError(err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*dms.Error](err); ok {
		return own
	}
	switch streams.Code(err) {
	case streams.CodeAccountFull: // JetStream's usage lags behind deletions, and its limit behind a raised quota
		return &dms.Error{Code: dms.Unavailable, Message: dms.ErrNoSpaceYet.Message, Err: errors.Join(dms.ErrNoSpaceYet, err)}
	case streams.CodeTooManyStreams:
		return dms.Wrap(dms.QuotaExceeded, err)
	case streams.CodeNoStream:
		return dms.Wrap(dms.QueueNotFound, err)
	case streams.CodeNoConsumer:
		return dms.Wrap(dms.GroupNotFound, err)
	case streams.CodeSubjectsOverlap, streams.CodeNameTaken:
		return dms.Wrap(dms.QueueExists, err)
	case streams.CodeServerFull, streams.CodeStorageFull, streams.CodeStoreFailed:
		return dms.Wrap(dms.Unavailable, err)
	case streams.CodeTooLarge:
		return dms.Wrap(dms.MessageTooBig, err)
	}
	if errors.Is(err, tenancy.ErrNoProject) {
		// The project was just deleted, and its queues with it.
		return dms.Wrap(dms.QueueNotFound, err)
	}
	if Unreadable(err) || errors.Is(err, tenancy.ErrUnavailable) {
		return dms.Wrap(dms.Unavailable, err)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, streams.ErrClosed) || errors.Is(err, nats.ErrConnectionClosed) || streams.Passing(err) {
		return dms.Wrap(dms.Unavailable, err)
	}
	return dms.Wrap(dms.Internal, err)
}

// ErrNoRoom rejects an operation that would exceed the cluster's limit on replicated streams and consumers.
var ErrNoRoom = dms.Errorf(dms.QuotaExceeded, "the cluster has reached its limit of active queues: consume or delete some queues, or ask the operator to raise queues.max_active or add nodes")

// Has reports whether err is or wraps a dms.Error with code c.
func Has(err error, c dms.Code) bool {
	own, ok := errors.AsType[*dms.Error](err)
	return ok && own.Code == c
}

// Read decodes value, the JSON of a stored metadata record. about describes that record in error messages. If decoding
// fails, the error wraps stored.ErrUnreadable, and the caller must not overwrite the record.
func (s *Project) Read(about string, value []byte, into any) error {
	err := json.Unmarshal(value, into)
	if err != nil {
		err = fmt.Errorf("%s: %w: %w", about, stored.ErrUnreadable, err)
	}
	return s.Host.Unreadable.Met(about, err)
}

// Unreadable reports whether err means that a single stored metadata record could not be decoded.
func Unreadable(err error) bool { return errors.Is(err, stored.ErrUnreadable) }
