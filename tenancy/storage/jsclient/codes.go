package jsclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The error codes of JetStream that the service acts on.
const (
	CodeAccountFull     = 10002
	CodeNoPeers         = 10005
	CodeNotClustered    = 10006
	CodeNotAssigned     = 10007
	CodeUnavailable     = 10008
	CodeNotLeader       = 10009
	CodeNoConsumer      = 10014
	CodeServerFull      = 10023
	CodeTooManyStreams  = 10027
	CodeAccountUnknown  = 10035
	CodeNoMessage       = 10037
	CodeNoSequence      = 10043
	CodeNotMember       = 10044
	CodeDeleteFailed    = 10057
	CodeAccountLoading  = 10039
	CodeStorageFull     = 10047
	CodeTooLarge        = 10054
	CodeNameTaken       = 10058
	CodeNoStream        = 10059
	CodeOtherStream     = 10060
	CodeSubjectsOverlap = 10065
	CodeWrongSequence   = 10071
	CodeNotMoved        = 10075
	CodeNotRunning      = 10076
	CodeStoreFailed     = 10077
	CodeOffline         = 10118
	CodeDuplicateInWork = 10158
	CodeWrongSequence2  = 10164
	CodeTooManyRequests = 10167
	CodeNoBatches       = 10174
	CodeBatchIncomplete = 10176
	CodeBatchDuplicate  = 10201
	CodeBatchesInFlight = 10210
)

// Code is JetStream's own error number, or 0.
func Code(err error) jetstream.ErrorCode {
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		return api.ErrorCode
	}
	return 0
}

// IsTransient reports whether the same request may succeed a little later, for example after an election or once a server has loaded a new
// account. That includes CodeNoPeers: streams reserve no space, so there is room on every known server.
func IsTransient(err error) bool {
	if _, ok := errors.AsType[transientError](err); ok {
		return true
	}
	switch Code(err) {
	case CodeNoPeers, CodeNotClustered, CodeNotAssigned, CodeUnavailable, CodeNotLeader, CodeNotRunning, CodeOffline,
		CodeAccountUnknown, CodeAccountLoading, CodeDuplicateInWork, CodeTooManyRequests, CodeBatchIncomplete, CodeBatchesInFlight:
		return true
	case 0:
		return errors.Is(err, nats.ErrNoResponders) || errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, errNewLeader) ||
			errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrTimeout) ||
			errors.Is(err, nats.ErrDisconnected) || errors.Is(err, nats.ErrConnectionReconnecting) ||
			errors.Is(err, nats.ErrReconnectBufExceeded)
	}
	return false
}

// MarkTransient makes IsTransient and Retry treat an error as transient, whatever its code.
func MarkTransient(err error) error { return transientError{err} }

type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

// WrongSequence reports whether a message was rejected because its stream or subject does not end where the sender expected.
func WrongSequence(err error) bool {
	c := Code(err)
	return c == CodeWrongSequence || c == CodeWrongSequence2
}

func NoStream(err error) bool { return Code(err) == CodeNoStream }

// Absent reports whether an error means that the requested data does not exist.
func Absent(err error) bool { return Code(err) == CodeNoMessage || Code(err) == CodeNoStream }

// Reply decodes a JSON response of JetStream; an error in it is returned as such.
func Reply(m *nats.Msg, into any) error {
	if into != nil && !bytes.Contains(m.Data, []byte(`"error"`)) { // it may have megabytes
		return json.Unmarshal(m.Data, into)
	}
	var failed struct {
		Error *jetstream.APIError `json:"error"`
	}
	if err := json.Unmarshal(m.Data, &failed); err != nil {
		return err
	}
	if failed.Error != nil {
		return failed.Error
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(m.Data, into)
}
