package peer

import (
	"errors"
	"fmt"
	"time"

	"dms/tenancy/base/errcode"

	"github.com/nats-io/nats.go"
)

// Nodes of different versions exchange these subjects, headers and values.
const (
	// A node receives requests on requestPrefix and its name. For responses, responseInfix and a token follow.
	requestPrefix = "node.home."
	responseInfix = ".answers."

	headerProject  = "Project"
	headerQueue    = "Queue"
	headerMethod   = "Topic"   // empty in a probe, which checks whether the node coordinates the queue
	headerID       = "Once"    // the ID of a request that must not be applied twice
	headerRejected = "Refused" // one of the statuses below, or an error code with its message as the body
	headerStarting = "Opening" // with statusElsewhere: see ErrStarting

	statusElsewhere = "elsewhere" // with bodyNotApplied if the request had no effect
	statusMoved     = "moved"
	statusWaiting   = "waits"
	bodyNotApplied  = "nothing was done"
)

const (
	// SilenceLimit is how long a coordinator may be silent before another node takes over.
	SilenceLimit = 3 * time.Second
	// responseTimeout is when a request other than a poll is retried.
	responseTimeout = time.Second
)

// Errors that a handler and a caller exchange, besides *errcode.Error.
var (
	// ErrElsewhere means that the node does not coordinate the queue any more. The request may have been applied.
	ErrElsewhere = errors.New("another node coordinates the queue")
	// ErrNotApplied means that the node does not coordinate the queue, and that the request had no effect.
	ErrNotApplied = fmt.Errorf("%w; the request was not applied", ErrElsewhere)
	// ErrStarting means that the request had no effect, because the node is taking the queue over or handing it over.
	// The caller should retry at that node, and must not take over.
	ErrStarting = fmt.Errorf("%w", ErrNotApplied)
	// ErrNodeDown means that the coordinator's node failed, possibly after it applied the request.
	ErrNodeDown = fmt.Errorf("%w: the previous coordinator is down", ErrElsewhere)
	// ErrNoResponse means that the coordinator is alive, but did not respond in time.
	ErrNoResponse = errors.New("no response from the queue coordinator")
	// ErrStillWaiting is the interim response to the status check of a poll.
	ErrStillWaiting = errors.New("the poll is still waiting")
	// ErrMoved means that the group's position was reset while a poll waited.
	ErrMoved = errors.New("the consumer group's position was reset")
	// ErrStopping means that this node is shutting down. Other nodes receive it as ErrElsewhere.
	ErrStopping = errcode.Errorf(errcode.Unavailable, "the node is stopping; try again")
)

// Subject is the subject on which a node receives requests.
func Subject(node string) string { return requestPrefix + node }

// rejectionOf encodes the error of a handler.
func rejectionOf(err error) *nats.Msg {
	m, status := &nats.Msg{Header: nats.Header{}}, statusElsewhere
	own, known := errors.AsType[*errcode.Error](err)
	switch {
	case errors.Is(err, ErrStopping): // not an error for the caller, which finds the next coordinator
	case known:
		status, m.Data = string(own.Code), []byte(own.Message)
	case errors.Is(err, ErrMoved):
		status = statusMoved
	case errors.Is(err, ErrStillWaiting):
		status = statusWaiting
	case errors.Is(err, ErrNotApplied):
		if m.Data = []byte(bodyNotApplied); errors.Is(err, ErrStarting) {
			m.Header.Set(headerStarting, "1")
		}
	}
	m.Header.Set(headerRejected, status)
	return m
}

// errorOf reverses rejectionOf. It returns nil for a successful response.
func errorOf(m *nats.Msg) error {
	switch status := m.Header.Get(headerRejected); {
	case status == "":
		return nil
	case status == statusMoved:
		return ErrMoved
	case status == statusWaiting:
		return ErrStillWaiting
	case status != statusElsewhere:
		return &errcode.Error{Code: errcode.Code(status), Message: string(m.Data)}
	case m.Header.Get(headerStarting) != "":
		return ErrStarting
	case string(m.Data) == bodyNotApplied:
		return ErrNotApplied
	}
	return ErrElsewhere
}
