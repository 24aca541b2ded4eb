package project

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/streams"
)

// A project's account has a reserve above its quota. Dead letters may fill the first quarter of it. Moves, which free as
// much as they take, may fill the first half, so that dead letters cannot block their own redrive. The second half is left
// to journals and records: without them nothing can be consumed, acknowledged or purged.
const (
	deadLetterQuarters = 1
	moveQuarters       = 2
)

func (q *quota) reserveDeadLetter(ctx context.Context, size int64) (settle func(), err error) {
	if err := q.checkSpace(size); err != nil {
		return nil, err
	}
	return q.reserveAbove(ctx, size, deadLetterQuarters)
}

// checkSpace covers overcommitted quotas, where the disks can be full before the project is.
func (q *quota) checkSpace(size int64) error {
	if has := q.s.Host.HasSpace; has != nil && !has(size) {
		return dms.Errorf(dms.QuotaExceeded, "the service's storage is full (an operator can raise disk.limit)")
	}
	return nil
}

// ReserveMove is Reserve for messages whose originals are deleted afterwards. It also succeeds in a full project, where it
// may wait until the reported usage reflects earlier moves.
func (q *quota) ReserveMove(ctx context.Context, size int64) (settle func(), err error) {
	for end := time.Now().Add(2 * usageLag); ; {
		settle, err = q.reserveAbove(ctx, size, moveQuarters)
		if !Has(err, dms.QuotaExceeded) || time.Now().After(end) || !streams.Sleep(ctx, recentSlot) {
			return settle, err
		}
	}
}

func (q *quota) reserveAbove(ctx context.Context, size, quarters int64) (settle func(), err error) {
	return q.reserve(ctx, size, func() bool {
		reserve := tenancy.Limits{StoredBytes: q.limit}.Footprint() - tenancy.AuditBytes - q.limit
		return q.expected(0)+size <= q.limit+reserve/4*quarters
	})
}
