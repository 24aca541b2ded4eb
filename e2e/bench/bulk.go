package main

import (
	"context"
	"sync/atomic"

	"dms/cmd/dms/load"
)

const (
	bulkSenders = 4
	bulkBatch   = 1000
)

// bulkPairs compare batches of ten with the bulk calls.
func bulkPairs() []pair {
	return []pair{
		{"bulk send", 2, restSend(batch), sending(overREST("/bulk/messages", bulkBatch), 1, bulkSenders, closedLoop)},
		{"bulk consume", 2, restDrain("/messages?time_wait=1", batch), restDrain("/bulk/messages?time_wait=1", 100)},
	}
}

// restDrain stops before the queue is empty, because the wait of an empty poll would dominate a fast run.
func restDrain(poll string, size int64) measurement {
	return func(ctx context.Context, s *service) (result, error) {
		return consuming(ctx, s, "NORMAL", sendBody, func(ctx context.Context, group, _ string) (int64, error) {
			var requested atomic.Int64
			return s.onLines(ctx, consumers, func(l *line) (int64, error) {
				if requested.Add(size) > int64(s.options.backlog) {
					return 0, load.ErrDone
				}
				return l.consumeWith(group, poll)
			})
		})
	}
}
