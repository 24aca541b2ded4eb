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

// ToError translates an error of JetStream to one of the service. It is the only place that does.
func ToError(err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*dms.Error](err); ok {
		return own
	}
	switch streams.Code(err) {
	case streams.CodeAccountFull:
		return dms.Wrap(dms.QuotaExceeded, err)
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
		// The project was deleted a moment ago; nothing of it exists any more.
		return dms.Wrap(dms.QueueNotFound, err)
	}
	if Unreadable(err) {
		return dms.Wrap(dms.Unavailable, err)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, streams.ErrClosed) || errors.Is(err, nats.ErrConnectionClosed) || streams.Passing(err) {
		return dms.Wrap(dms.Unavailable, err)
	}
	return dms.Wrap(dms.Internal, err)
}

// ErrNoRoom refuses what needs one more replicated stream or consumer than JetStream may have.
var ErrNoRoom = dms.Errorf(dms.QuotaExceeded, "the cluster has reached its limit of active queues: delete queues, or ask the operator to add nodes")

// Has reports whether the error has the code, whatever it says besides.
func Has(err error, c dms.Code) bool {
	own, ok := errors.AsType[*dms.Error](err)
	return ok && own.Code == c
}

// Read reads a record that is about something with a name. One that cannot be read wraps
// stored.ErrUnreadable, and must not be written over.
func (s *Project) Read(about string, value []byte, into any) error {
	err := json.Unmarshal(value, into)
	if err != nil {
		err = fmt.Errorf("%s: %w: %w", about, stored.ErrUnreadable, err)
	}
	return s.Host.Unreadable.Met(about, err)
}

// Unreadable reports whether an error is about one record alone.
func Unreadable(err error) bool { return errors.Is(err, stored.ErrUnreadable) }
