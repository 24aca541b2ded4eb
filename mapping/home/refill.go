package home

import (
	"context"

	"dms/mapping/dms"
	"dms/tenancy/streams"
)

// On a standard queue the scan for other group keys runs far ahead of the cache. A second position follows the consumers and
// reads the same messages again in bulk, which costs much less than reading each by its sequence.

func (v *bufferedLine) noteEvicted(seq uint64) {
	if v.isRoundRobin() && (v.refillFrom == 0 || seq < v.refillFrom) {
		v.refillFrom = seq
	}
}

// startRefill requests one read if evicted messages fit into the cache again.
func (g *servedGroup) startRefill(v *bufferedLine) {
	if v.refillFrom != 0 && g.cached+max(dms.MaxMessageSize, v.meanSize) < g.budget() {
		v.wantsRefill = true
		g.startReading(v)
	}
}

// refill caches the next evicted messages. Any that the replica lacks are read by sequence when they are due. The caller
// holds h.mu, which is released during the read.
func (g *servedGroup) refill(v *bufferedLine) error {
	position, from := v.refillFrom, max(v.refillFrom, v.Floor()+1)
	var got []streams.Message
	err := g.h.withoutLock(func(ctx context.Context) (err error) {
		got, err = g.h.s.Scan(ctx, v.stream, v.filter, from, readAhead, dms.MaxMessageSize)
		return err
	})
	if v.wantsRefill = false; err != nil || position == 0 || position != v.refillFrom {
		return err
	}
	v.countDirect(len(got))
	v.cache(got)
	if v.refillFrom = 0; len(got) > 0 && got[len(got)-1].Seq+1 < v.ReadFrom() {
		v.refillFrom = got[len(got)-1].Seq + 1
	}
	return nil
}
