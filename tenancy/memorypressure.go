package tenancy

import (
	"context"
	"slices"
	"time"

	"dms/tenancy/base/tick"
)

// The behavior of a node's ledger under memory pressure.

// SetPressure empties the pools of optional memory while the node is short of memory.
func (l *MemoryLedger) SetPressure(pressure bool) { l.pressure.Store(pressure) }

// UnderPressure reports whether the node is short of memory.
func (a *MemoryAccount) UnderPressure() bool { return a != nil && a.ledger.pressure.Load() }

// SetThrottled throttles the given projects, and no others.
func (l *MemoryLedger) SetThrottled(projects []ProjectID) {
	for _, id := range projects {
		l.Account(id) // it may not have used this node yet
	}
	for id, a := range l.all {
		a.throttled.Store(slices.Contains(projects, id))
	}
}

// Throttled reports whether the project holds the most memory of a node that is short of it.
func (a *MemoryAccount) Throttled() bool { return a != nil && a.throttled.Load() }

// AdmitSend delays a send while the project is throttled, and returns ErrMemoryBudget if that lasts.
func (a *MemoryAccount) AdmitSend(ctx context.Context) error {
	if !a.Throttled() {
		return nil
	}
	a.ledger.delayed.Add(1)
	ctx, cancel := context.WithTimeout(ctx, reserveWait)
	defer cancel()
	for a.Throttled() {
		if !tick.Sleep(ctx, reserveWait/20) {
			return ErrMemoryBudget
		}
	}
	return nil
}

// budgetPerPacedWrite is the node's budget in bytes per write per second of a throttled project. Their deduplication IDs take about 4%.
const budgetPerPacedWrite = 512 << 10

// Pace returns how long background work of a throttled project has to wait after it has stored some messages.
func (a *MemoryAccount) Pace(messages int) time.Duration {
	if a == nil {
		return time.Duration(messages) * time.Millisecond
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now, perSecond := time.Now(), max(a.ledger.budget/budgetPerPacedWrite, 500)
	if a.pacedUntil.Before(now) {
		a.pacedUntil = now
	}
	a.pacedUntil = a.pacedUntil.Add(time.Duration(messages) * time.Second / time.Duration(perSecond))
	return a.pacedUntil.Sub(now)
}

// DelayedSends returns how many sends AdmitSend has delayed or rejected.
func (l *MemoryLedger) DelayedSends() int64 { return l.delayed.Load() }

// RecordWrite records a message that the project publishes through this node, and whether it has a deduplication ID.
func (a *MemoryAccount) RecordWrite(bytes int, hasID bool) {
	if a == nil {
		return
	}
	a.writtenBytes.Add(int64(bytes))
	if hasID {
		a.writtenIDs.Add(1)
	}
}

// TakeWrites calls found for each project with the totals that RecordWrite has recorded since the previous call, unless they are zero.
func (l *MemoryLedger) TakeWrites(found func(project ProjectID, bytes, ids int64)) {
	for id, a := range l.all {
		if bytes, ids := a.writtenBytes.Swap(0), a.writtenIDs.Swap(0); bytes+ids > 0 {
			found(id, bytes, ids)
		}
	}
}
