package coordinator

import (
	"context"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
)

// Messages that were read ahead are a cache with a byte budget per group, project and node. An evicted message is read again when it is
// delivered. Only the batch that a poll is waiting for may exceed the budget.

const (
	groupBudget = 4 << 20
	nodeBudget  = 256 << 20
	// freeShare limits a group to this fraction of the node's unused budget, so groups converge on equal shares.
	freeShare = 16
	// projectShare does the same within the budget of its project.
	projectShare = 4
	// bodyOverhead estimates the bytes of a cached message's headers and bookkeeping.
	bodyOverhead = 512
	// sweepEvery is the minimum time for which a group keeps its cache without delivering anything.
	sweepEvery = 30 * time.Second
)

// body is a cached message.
type body struct {
	jsclient.Message
	read time.Time // when the read that returned it ended
}

func (b body) size() int { return len(b.Payload) + bodyOverhead }

// budget is how many bytes the group may cache now.
func (g *servedGroup) budget() int {
	free := nodeBudget - int(g.h.s.n.cached.Load()) + g.cached
	ofProject := g.h.s.Store.Memory.Free(tenancy.MemoryReadAhead) + int64(g.cached)
	return max(min(int(min(groupBudget, ofProject/projectShare)), free/freeShare), 0)
}

// hasCapacity reports whether the result of another read is likely to stay cached.
func (g *servedGroup) hasCapacity() bool { return g.cached < g.budget()/4*3 }

func (g *servedGroup) addCached(bytes int) {
	g.cached += bytes
	g.h.s.n.cached.Add(int64(bytes))
	g.h.s.Store.Memory.Add(tenancy.MemoryReadAhead, int64(bytes))
}

// keepBody caches a message until it is delivered or evicted.
func (v *readBuffer) keepBody(b body) {
	if v.g.memory.ended {
		return
	}
	v.dropBody(b.Seq)
	v.bodies[b.Seq] = b
	v.g.addCached(b.size())
	if v.g.sweeper == nil {
		v.g.sweeper = v.g.h.afterFunc(sweepEvery, v.g.sweep)
	}
}

func (v *readBuffer) dropBody(seq uint64) {
	if b, ok := v.bodies[seq]; ok {
		v.g.addCached(-b.size())
		delete(v.bodies, seq)
	}
}

func (v *readBuffer) dropBodies() {
	for seq := range v.bodies {
		v.dropBody(seq)
	}
	v.refillFrom = 0
	v.bodies = make(map[uint64]body) // an emptied map keeps its memory
}

// dropSettledBodies drops messages that were settled, purged or expired while they were cached.
func (v *readBuffer) dropSettledBodies() {
	for seq := range v.bodies {
		if !v.Waits(seq) {
			v.dropBody(seq)
		}
	}
}

// evict enforces the budget, newest messages first. It frees a little more than necessary so that it need not run after every read.
func (g *servedGroup) evict() {
	budget := g.budget()
	if g.cached <= budget {
		return
	}
	largestFirst := slices.SortedFunc(maps.Values(g.buffers), func(a, b *readBuffer) int { return len(b.bodies) - len(a.bodies) })
	for _, v := range largestFirst {
		v.dropSettledBodies()
		awaited := len(g.polls[v.pollKind()]) > 0
		for _, seq := range slices.Backward(slices.Sorted(maps.Keys(v.bodies))) {
			if g.cached <= budget/8*7 {
				return
			}
			if !awaited || !slices.Contains(v.next, seq) {
				v.recordEvicted(seq)
				v.dropBody(seq)
			}
		}
	}
}

// sweep returns the memory of idle group states to the node. It runs periodically while anything is cached.
func (g *servedGroup) sweep() {
	for _, v := range g.buffers {
		if v.delivered || v.reading {
			v.dropSettledBodies()
		} else {
			v.dropBodies()
		}
		v.delivered = false
	}
	if g.sweeper = nil; g.cached > 0 {
		g.sweeper = g.h.afterFunc(sweepEvery, g.sweep)
	}
}

// On a standard queue the scan for other group keys runs far ahead of the cache. A second position follows the consumers and
// reads the same messages again in bulk, which costs much less than reading each by its sequence.

func (v *readBuffer) recordEvicted(seq uint64) {
	if v.isRoundRobin() && (v.refillFrom == 0 || seq < v.refillFrom) {
		v.refillFrom = seq
	}
}

// startRefill requests one read if evicted messages fit into the cache again.
func (g *servedGroup) startRefill(v *readBuffer) {
	if v.refillFrom != 0 && g.cached+max(domain.MaxMessageSize, v.meanSize) < g.budget() {
		v.wantsRefill = true
		g.startReading(v)
	}
}

// refill caches the next evicted messages, without h.mu during the read. Any that the replica lacks are read by sequence when due.
func (g *servedGroup) refill(v *readBuffer) error {
	position, from := v.refillFrom, max(v.refillFrom, v.Floor()+1)
	var got []jsclient.Message
	err := g.h.withoutLock(func(ctx context.Context) (err error) {
		got, err = g.h.s.Store.Account.Scan(ctx, v.stream, v.filter, from, readAhead, domain.MaxMessageSize)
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
