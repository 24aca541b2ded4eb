package node

import (
	"context"
	"log/slog"
	"sync/atomic"
)

// runState records that a node is shutting down or has failed. Neither is ever reversed.
type runState struct {
	log        *slog.Logger
	draining   atomic.Bool     // true once the node has failed, or was asked to stop
	failed     chan error      // delivers the node's first failure
	failure    context.Context // canceled by the node's first failure, which is its cause
	setFailure context.CancelCauseFunc
}

func newRunState(ctx context.Context, log *slog.Logger) *runState {
	r := &runState{log: log, failed: make(chan error, 1)}
	r.failure, r.setFailure = context.WithCancelCause(context.WithoutCancel(ctx))
	return r
}

// fail marks the node as not ready and reports its first failure. Further failures are only logged.
func (r *runState) fail(err error) {
	r.draining.Store(true)
	r.setFailure(err)
	select {
	case r.failed <- err:
	default:
		r.log.Error("additional node failure", "err", err)
	}
}
