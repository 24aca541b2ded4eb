package idle

import (
	"context"
	"errors"
)

// ErrHibernated is the result of a passive request to a hibernated queue.
var ErrHibernated = errors.New("the queue is hibernated")

type passiveKey struct{}

// Passive returns a context for requests to a coordinator that must not resume its queue.
func Passive(ctx context.Context) context.Context { return context.WithValue(ctx, passiveKey{}, true) }

// IsPassive reports whether ctx derives from Passive.
func IsPassive(ctx context.Context) bool { return ctx.Value(passiveKey{}) != nil }
