package coordinator

import (
	"context"
	"time"

	"dms/mapping/coordinator/idle"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// closingTimeout is how long a poll waits for an attempt to hibernate its queue. An attempt takes a few writes, unless its node fails.
const closingTimeout = 2 * time.Second

// checkActive returns idle.ErrHibernated if starting a coordinator would resume the queue. It waits for a running attempt to
// hibernate the queue, which a new coordinator would abort. Other errors are left to the start of the coordinator.
func (m *Manager) checkActive(ctx context.Context, q *store.Queue) error {
	r, err := m.Store.RecordOf(ctx, q)
	for end := time.Now().Add(closingTimeout); err == nil && (r.Stream.Hibernated() || r.Stream.Closing != "") && time.Now().Before(end); {
		if r, err = m.Store.FreshRecord(ctx, q); err == nil && r.Stream.Hibernated() {
			return idle.ErrHibernated
		}
		if err == nil && r.Stream.Closing != "" && !tick.Sleep(ctx, jsclient.FirstPause) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// LetGoUnused stops the queue's coordinator on this node if it has no work and has not written for the given time. Polls may wait.
func (n *Node) LetGoUnused(ref domain.QueueRef, unused time.Duration) {
	if c := n.coordinatorOf(ref.Project, ref.Queue); c != nil {
		c.handOverIf(func(c *Coordinator) bool { return time.Since(c.lastWrite) > unused && !c.hasPendingWorkLocked() })
	}
}
