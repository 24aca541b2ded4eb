package backup

import (
	"cmp"
	"crypto/sha256"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// A follower only appends to its copy of schema.DelayStream for up to ten minutes, so the copy can have messages that a user has purged
// or cancelled. A restore must omit them. It cannot leave that to the tombstones, which may expire before their messages are due.

// wasWithdrawn reports whether m is a delayed message that was purged or cancelled before the backup time.
func (v *Verified) wasWithdrawn(s *Stream, m jsclient.Message) bool {
	if s.Config.Name != schema.DelayStream || !strings.HasPrefix(m.Subject, "dly.") {
		return false
	}
	id := schema.QueueInSubject(m.Subject)
	q := v.queues[id]
	return q != nil && q.record.DelayPurge.Removed(m) || v.cancelled.has(id, m)
}

// maxCancellations limits the tombstones that a restore indexes, at about 50 bytes each. That is 5,000 a second for 13 minutes.
const maxCancellations = 4 << 20

// cancellations indexes the tombstones whose messages a copy may still have.
type cancellations struct {
	since time.Time
	seqs  map[cancelKey]uint64 // of the last tombstone with each key
}

type cancelKey [16]byte

func cancelKeyOf(queue domain.QueueID, m jsclient.Message) cancelKey {
	sum := sha256.Sum256([]byte(string(queue) + schema.CancelKey(m)))
	return cancelKey(sum[:len(cancelKey{})])
}

// newCancellations allows for a repeated cancel, which removes its message up to a deduplication window after the tombstone was stored.
func newCancellations(s *Stream) cancellations {
	return cancellations{since: cmp.Or(s.Exact.At, s.Started).Add(-clocksApart - s.Config.Duplicates), seqs: make(map[cancelKey]uint64)}
}

// add indexes m if it is a recent tombstone.
func (c cancellations) add(m jsclient.Message) {
	if queue, ok := schema.QueueOfTombstone(m); ok && m.Stored.After(c.since) && len(c.seqs) < maxCancellations {
		c.seqs[cancelKeyOf(queue, m)] = m.Seq
	}
}

// has reports whether a tombstone follows a delayed message.
func (c cancellations) has(queue domain.QueueID, m jsclient.Message) bool {
	return len(c.seqs) > 0 && c.seqs[cancelKeyOf(queue, m)] > m.Seq
}
