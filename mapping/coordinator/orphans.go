package coordinator

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
)

// A queue with pending work needs a coordinator even without requests: timeouts must expire, and delayed messages become due.

// ResumeCoordinators periodically takes over orphaned queues with pending work, and reports overdue delayed messages, until ctx ends.
func (m *Manager) ResumeCoordinators(ctx context.Context) {
	idleAt, overdue := uint64(0), delay.OverdueScanner{Storage: delay.StorageOf(m.Store), Warn: m.Store.LimitedLog, Notify: m.notifyMover}
	for m.awaitThaw(ctx) {
		var err error
		if idleAt, err = m.resumeOrphans(ctx, idleAt); err != nil && ctx.Err() == nil {
			m.Store.LimitedLog.Warn(ctx, "failed to scan for queues without a coordinator", store.ErrAttr(err))
		}
		if m.Store.Delays.Load() {
			if err := overdue.Scan(ctx); err != nil && ctx.Err() == nil {
				m.Store.LimitedLog.Warn(ctx, "failed to scan for overdue delayed messages", store.ErrAttr(err))
			}
		}
		if !tick.Sleep(ctx, orphanScanEvery) {
			return
		}
	}
}

const orphanScanEvery = 20 * time.Second

// resumeOrphans checks the last page of every journal, unless the journals' stream still ends at idleAt. It returns the
// stream's last sequence if no queue had pending work, and otherwise 0.
func (m *Manager) resumeOrphans(ctx context.Context, idleAt uint64) (uint64, error) {
	if m.orphaned.Swap(false) { // a failed coordinator writes no last page
		idleAt = 0
	}
	ids, end, err := journal.Queues(ctx, m.Store)
	if err != nil || end == idleAt {
		return idleAt, err
	}
	pending, err := journal.WithPendingWork(ctx, m.Store, slices.DeleteFunc(ids, func(id domain.QueueID) bool { return m.CoordinatorOf(id) != nil }))
	idleAt = end
	if err != nil {
		idleAt = 0
	}
	for _, id := range pending {
		idleAt = 0
		q, err := m.Store.Queue(ctx, id)
		if err != nil {
			continue // deleted meanwhile
		}
		if _, _, err := m.locate(ctx, q); err != nil && !errors.Is(err, peer.ErrElsewhere) && !errors.Is(err, errPanicked) {
			return 0, err
		}
	}
	return idleAt, err
}

// NeedsCoordinator reports whether a queue needs a coordinator although no consumer polls it.
func NeedsCoordinator(q *store.Queue, r *schema.Record) bool { return q.IsTopic() || r.HasTargets() }

// startCheckEvery is how often a node that stores messages checks that such a queue has a coordinator.
const startCheckEvery = time.Second

// startChecks coalesces these checks for one queue.
type startChecks struct {
	mu           sync.Mutex // guards the fields below; no other lock is taken under it
	running, due bool
	last         uint64 // of the messages stored since the previous check; 0 if unknown
}

// add reports whether the caller has to run the checks.
func (checks *startChecks) add(last uint64) (start bool) {
	checks.mu.Lock()
	defer checks.mu.Unlock()
	if !checks.due || last == 0 || checks.last != 0 && last > checks.last {
		checks.last = last
	}
	start, checks.running, checks.due = !checks.running, true, true
	return start
}

func (checks *startChecks) take() (last uint64, due bool) {
	checks.mu.Lock()
	defer checks.mu.Unlock()
	checks.running, checks.due = checks.due, false
	return checks.last, checks.running
}

// startIfNeeded starts a needed coordinator in the background. It only saves time: the stream's leader also checks periodically.
func (m *Manager) startIfNeeded(id domain.QueueID, last uint64) {
	if q, known := m.Store.KnownQueue(id); known {
		if r := q.CachedRecord(); r != nil && !NeedsCoordinator(q, r) {
			return
		}
	}
	c := &m.lookupOf(id).startChecks
	if !c.add(last) {
		return
	}
	m.Store.Spawn(panics.Retrying(m.Store.Base, m.Store.Log, "coordinator start", func() {
		for last, due := c.take(); due; last, due = c.take() {
			if q, r, err := m.Store.QueueAndRecord(m.Store.Base, id); err == nil && NeedsCoordinator(q, r) {
				_, _ = m.SyncRoutes(m.Store.Base, q, r, last)
			}
			if !tick.Sleep(m.Store.Base, startCheckEvery) {
				return
			}
		}
	}))
}

// removeUnsubscribed removes the messages of a topic without groups. It reads the last sequence before it confirms the
// record, so every subscription that the record lacks was created after these messages were published.
func (c *Coordinator) removeUnsubscribed(ctx context.Context) error {
	if !c.Queue.IsTopic() || c.hasStartedGroups() {
		return nil
	}
	info, err := c.store.Streams.StreamInfo(ctx, c.Queue.Ref.Queue, nil)
	if err != nil || info.State.LastSeq <= c.currentRetained().Removed {
		return err
	}
	r, err := c.store.FreshRecord(ctx, c.Queue)
	if err == nil && len(r.Groups) == 0 {
		r, err = c.store.LatestRecord(ctx, c.Queue)
	}
	if err != nil || len(r.Groups) > 0 {
		return err
	}
	c.removeIfServing(info.State.LastSeq, groupstate.Absent)
	return nil
}

func (c *Coordinator) hasStartedGroups() bool {
	c.mu.Lock()
	defer c.unlock()
	for range c.liveBuffers {
		return true
	}
	return false
}
