package domain

import (
	"context"
	"time"

	"dms/tenancy/audit"
)

// Caller is who moves messages, and from where.
type Caller struct {
	Actor   audit.Actor `json:"Actor"`   // without the name of the token, which changes often
	Address string      `json:"Address"` // of the client
	// UserAgent names the client program. It does not distinguish consumers: a Consumer has that of its latest poll.
	UserAgent string `json:"UserAgent,omitempty"`
}

type callerKey struct{}

// WithCaller returns a context with the caller.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller, and false if the service itself calls.
func CallerOf(ctx context.Context) (Caller, bool) {
	c, ok := ctx.Value(callerKey{}).(Caller)
	return c, ok
}

// Consumer is what is remembered of a caller who consumes from a group. Unknown times are zero.
type Consumer struct {
	Caller
	Waiting  int       `json:"Waiting"`  // polls that wait for messages now
	Polled   time.Time `json:"Polled"`   // when a poll last began or ended
	Acked    time.Time `json:"Acked"`    // when an acknowledgement last succeeded
	InFlight int       `json:"InFlight"` // messages that were handed to the caller and are not settled
	Since    time.Time `json:"Since"`    // when the first of these was delivered
	Until    time.Time `json:"Until"`    // when the last of these is offered again
}

// Consumers are the consumers of one group. Who was active last comes first.
type Consumers struct {
	Consumers []Consumer `json:"Consumers"`
	Since     time.Time  `json:"Since"`    // from when on everybody is remembered
	Complete  bool       `json:"Complete"` // every node has sent its complete list
}
