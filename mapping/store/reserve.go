package store

import (
	"context"
	"errors"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
)

// A project's account may store more than its quota; this headroom is the reserve. Dead letters may fill a quarter of it. Moves, such as
// redrives, free as much as they use, and may fill half, so that dead letters cannot block their own redrive. The rest is for journals and
// records, without which nothing can be consumed, acknowledged or purged.
const (
	forwardEighths    = 1
	deadLetterEighths = 2
	moveEighths       = 4
)

// ceiling returns the project's quota plus the given eighths of its reserve, in bytes. The caller holds q.mu.
func (q *quota) ceiling(eighths int64) int64 {
	reserve := tenancy.Limits{StoredBytes: q.limit}.Footprint() - tenancy.AuditBytes - q.limit
	return q.limit + reserve/8*eighths
}

// reserveGrowth is reserveAbove with a check for disk space, which moves do not need.
func (q *quota) reserveGrowth(ctx context.Context, size, eighths int64) (settle func(), err error) {
	if err := q.checkSpace(size); err != nil {
		return nil, err
	}
	return q.reserveAbove(ctx, size, eighths)
}

// errDisksFull is transient, because the nodes' reports of their disks are cached and other projects can free space.
var errDisksFull = errcode.Errorf(errcode.Unavailable, "the service's storage is full (an operator can raise disk.limit); nothing was stored, retry later")

// ErrQueueFull is the cause of a rejection by a queue's own limit.
var ErrQueueFull = errors.New("the queue is full")

// NoSpace reports whether a write failed for lack of space, permanently or not.
func NoSpace(err error) bool {
	return Has(err, errcode.QuotaExceeded) || errors.Is(err, errcode.ErrNoSpaceYet) || errors.Is(err, errDisksFull) || errors.Is(err, ErrQueueFull)
}

// checkSpace fails if the disks have no room for size bytes, which overcommitted quotas allow before a project is full.
func (q *quota) checkSpace(size int64) error {
	if !q.s.Host.Capacity.HasSpace(size) {
		return errDisksFull
	}
	return nil
}

// ReserveMove reserves storage, until the caller calls settle, for copies whose originals are deleted afterwards. It can succeed beyond the
// quota, but may then wait until the originals of earlier moves are deleted.
func (q *quota) ReserveMove(ctx context.Context, size int64) (settle func(), err error) {
	for end := time.Now().Add(2 * usageLag); ; {
		settle, err = q.reserveAbove(ctx, size, moveEighths)
		if !NoSpace(err) || time.Now().After(end) || !tick.Sleep(ctx, recentSlot) {
			return settle, err
		}
	}
}

func (q *quota) reserveAbove(ctx context.Context, size, eighths int64) (settle func(), err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.admit(ctx, size, eighths, func() bool { return q.expected(0)+size <= q.ceiling(eighths) }); err != nil {
		return nil, err
	}
	return q.count(size), nil
}
