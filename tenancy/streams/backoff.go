package streams

import (
	"context"
	"time"
)

// Backoff spaces out retries: each pause is twice the previous one, up to a limit.
type Backoff struct{ pause, longest time.Duration }

// NewBackoff returns a Backoff with the given first and longest pause.
func NewBackoff(first, longest time.Duration) *Backoff { return &Backoff{first, longest} }

// Wait sleeps for the next pause. It reports false if ctx ends first.
func (b *Backoff) Wait(ctx context.Context) bool {
	pause := b.pause
	b.pause = min(2*pause, b.longest)
	return Sleep(ctx, pause)
}
