package project

import (
	"context"
	"time"
)

const (
	// largeSend is about the size of the largest send request.
	largeSend = 1 << 20
	// With ampleRoom bytes free, usage that is ampleAge old is recent enough.
	ampleRoom = 4 << 30
	ampleAge  = 10 * time.Second
)

// Pressure returns the project's quota and whether space must be freed at once: more than 75% of the quota is used, or a
// large send would be rejected.
func (q *quota) Pressure(ctx context.Context) (limit int64, tight bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	maxAge := usageAge
	if q.limit-q.used > ampleRoom {
		maxAge = ampleAge
	}
	if q.asked.IsZero() || time.Since(q.asked) > maxAge && !q.asking {
		q.asking = true
		q.mu.Unlock()
		err = q.ask(ctx)
		q.mu.Lock()
		q.asking = false
	}
	return q.limit, q.used > q.limit/4*3 || q.expected(largeSend) > q.limit, err
}

// CountPurgedEarly counts messages that were purged within their deduplication window because space was tight.
func (h *Host) CountPurgedEarly(n uint64) { h.purgedEarly.Add(n) }

// PurgedEarly returns that count.
func (h *Host) PurgedEarly() uint64 { return h.purgedEarly.Load() }
