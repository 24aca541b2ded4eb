package workload

import (
	"context"
	"fmt"
	"time"

	"dms/tenancy/base/testkit"
)

func (w *World) countStored(status, messages int) {
	if status/100 == 2 {
		w.stored.Add(int64(messages))
	}
}

// AwaitStored waits until the producers of a running Load have stored n messages. A slow machine
// thus makes a run longer instead of smaller.
func (w *World) AwaitStored(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return testkit.Poll(ctx, func() error {
		if got := w.stored.Load(); got < int64(n) {
			return fmt.Errorf("%d of %d messages are stored", got, n)
		}
		return nil
	})
}
