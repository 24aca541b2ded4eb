package delay

import (
	"cmp"
	"context"
	"slices"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/panics"
)

// Deleting a message costs several times as much as moving it, so a mover purges whole buckets. A purge acts on every replica, also on
// messages that the mover has never seen because it has read a corrupt one. No read can prove that there are none, but a count can:
//
// A bucket is purged only after schema.BucketSize different IDs of it were stored in their queue or found cancelled. No more messages
// were ever put into it, so no replica has another. All other messages are deleted by their sequences.

// maxSpan limits the sequences that a purge covers, because JetStream reads all their blocks under the stream's lock.
const maxSpan = 64 * schema.BucketSize

// findWhole sets Whole for the messages of each bucket that is complete.
func findWhole(all []*schema.DueMessage) {
	buckets := make(map[uint64][]*schema.DueMessage)
	for _, d := range all {
		if d.Bucket != 0 && d.Whole == nil {
			buckets[d.Bucket] = append(buckets[d.Bucket], d)
		}
	}
	for _, members := range buckets {
		if len(members) != schema.BucketSize {
			continue
		}
		ids := make(map[uint64]bool, len(members))
		for _, d := range members {
			ids[d.IDHash] = true
		}
		slices.SortFunc(members, func(a, b *schema.DueMessage) int { return cmp.Compare(a.Seq, b.Seq) })
		if len(ids) == len(members) && members[len(members)-1].Seq-members[0].Seq < maxSpan {
			for _, d := range members {
				d.Whole = &members
			}
		}
	}
}

// firstSeq is the same for the messages of a whole bucket.
func firstSeq(d *schema.DueMessage) uint64 {
	if d.Whole == nil {
		return d.Seq
	}
	return (*d.Whole)[0].Seq
}

// arrange prepares the first due messages for purges. A standard queue has no order, so it gets a burst bucket by bucket.
func (t *timetable) arrange(due int) {
	n := due
	for n > 0 && n < len(t.waiting) && t.waiting[n].Due.Unix() == t.waiting[due-1].Due.Unix() {
		n++
	}
	if findWhole(t.waiting[:n]); due > schema.BucketSize && t.config.Queue.Mode != domain.FIFO {
		slices.SortFunc(t.waiting[:due], func(a, b *schema.DueMessage) int {
			return cmp.Or(cmp.Compare(a.Due.Unix(), b.Due.Unix()), cmp.Compare(firstSeq(a), firstSeq(b)), cmp.Compare(a.Seq, b.Seq))
		})
	}
}

func isNeeded(d *schema.DueMessage) bool { return !d.Moved && !d.Cancelled }

// remove removes those of the messages from the delay stream that are no longer needed.
func remove(ctx context.Context, s Storage, batch []*schema.DueMessage) error {
	var requests panics.Group
	var singles []uint64
	purged := make(map[*[]*schema.DueMessage]bool)
	for _, d := range batch {
		switch {
		case isNeeded(d), purged[d.Whole]:
		case d.Whole == nil || slices.ContainsFunc(*d.Whole, isNeeded):
			singles = append(singles, d.Seq)
		default:
			purged[d.Whole] = true
			requests.Go(func() error { return s.Purge(ctx, schema.DelayStream, d.BucketFilter(), firstSeq(d)+maxSpan) })
		}
	}
	requests.Go(func() error { return s.Remove(ctx, schema.DelayStream, singles) })
	return requests.Wait()
}
