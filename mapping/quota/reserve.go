package quota

import (
	"context"
	"time"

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

// ReserveForwarded reserves quota for forwarded messages until the caller calls settle. They may use an eighth of the reserve, so a topic
// in a full project can still be emptied, and space remains for the dead letters that unblock a receiving FIFO queue.
func (q *Project) ReserveForwarded(ctx context.Context, size int64) (settle func(), err error) {
	return q.reserveGrowth(ctx, size, forwardEighths)
}

// ReserveDeadLetter reserves storage for a dead letter until the caller calls settle. It can succeed beyond the quota.
func (q *Project) ReserveDeadLetter(ctx context.Context, size int64) (settle func(), err error) {
	return q.reserveGrowth(ctx, size, deadLetterEighths)
}

// reserveGrowth is reserveAbove with a check for disk space, which moves do not need.
func (q *Project) reserveGrowth(ctx context.Context, size, eighths int64) (settle func(), err error) {
	if err := q.checkSpace(size); err != nil {
		return nil, err
	}
	return q.reserveAbove(ctx, size, eighths)
}

// checkSpace fails if the disks have no room for size bytes, which overcommitted quotas allow before a project is full.
func (q *Project) checkSpace(size int64) error {
	if !q.config.Node.HasSpace(size) {
		return errDisksFull
	}
	return nil
}

// ReserveMove reserves storage, until the caller calls settle, for copies whose originals are deleted afterwards. It can succeed beyond the
// quota, but may then wait until the originals of earlier moves are deleted.
func (q *Project) ReserveMove(ctx context.Context, size int64) (settle func(), err error) {
	for end := time.Now().Add(2 * usageLag); ; {
		settle, err = q.reserveAbove(ctx, size, moveEighths)
		if !NoSpace(err) || time.Now().After(end) || !tick.Sleep(ctx, recentSlot) {
			return settle, err
		}
	}
}

func (q *Project) reserveAbove(ctx context.Context, size, eighths int64) (settle func(), err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.admit(ctx, projectWrite{reserveWrite, size, eighths}, nil); err != nil {
		return nil, err
	}
	return q.count(size), nil
}
