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

// messageCache holds the contents of a group state's waiting messages. Coordinator.mu guards it.
type messageCache struct {
	bodies     map[uint64]body // by sequence
	meanSize   int             // of the payloads of the latest read, in bytes
	lastBatch  int             // messages in the latest delivery
	used       bool            // a batch was delivered since the last sweep
	refillFrom uint64          // the first sequence that was read but did not fit into the cache; 0 if none
}

// body is a cached message.
type body struct {
	jsclient.Message
	read time.Time // when the read that returned it ended
}

func (b body) size() int { return len(b.Payload) + bodyOverhead }

// leading returns the messages before the first one that is not cached.
func (c *messageCache) leading(seqs []uint64) []uint64 {
	for i, seq := range seqs {
		if _, has := c.bodies[seq]; !has {
			return seqs[:i]
		}
	}
	return seqs
}

// budget is how many bytes the group may cache now.
func (g *servedGroup) budget() int {
	free := nodeBudget - int(g.coord.node.cached.Load()) + g.cached
	ofProject := g.coord.store.Memory.Free(tenancy.MemoryReadAhead) + int64(g.cached)
	return max(min(int(min(groupBudget, ofProject/projectShare)), free/freeShare), 0)
}

// hasCapacity reports whether the result of another read is likely to stay cached.
func (g *servedGroup) hasCapacity() bool { return g.cached < g.budget()/4*3 }

func (g *servedGroup) addCached(bytes int) {
	g.cached += bytes
	g.coord.node.cached.Add(int64(bytes))
	g.coord.store.Memory.Add(tenancy.MemoryReadAhead, int64(bytes))
}

// keepBody caches a message until it is delivered or evicted.
func (buf *readBuffer) keepBody(b body) {
	if buf.group.memory.ended {
		return
	}
	buf.dropBody(b.Seq)
	buf.cache.bodies[b.Seq] = b
	buf.group.addCached(b.size())
	if buf.group.sweeper == nil {
		buf.group.sweeper = buf.group.coord.afterFunc(sweepEvery, buf.group.sweep)
	}
}

func (buf *readBuffer) dropBody(seq uint64) {
	if b, ok := buf.cache.bodies[seq]; ok {
		buf.group.addCached(-b.size())
		delete(buf.cache.bodies, seq)
	}
}

func (buf *readBuffer) dropBodies() {
	for seq := range buf.cache.bodies {
		buf.dropBody(seq)
	}
	buf.cache.refillFrom = 0
	buf.cache.bodies = make(map[uint64]body) // an emptied map keeps its memory
}

// dropSettledBodies drops messages that were settled, purged or expired while they were cached.
func (buf *readBuffer) dropSettledBodies() {
	for seq := range buf.cache.bodies {
		if !buf.Waits(seq) {
			buf.dropBody(seq)
		}
	}
}

// evict enforces the budget, newest messages first. It frees a little more than necessary so that it need not run after every read.
func (g *servedGroup) evict() {
	budget := g.budget()
	if g.cached <= budget {
		return
	}
	largestFirst := slices.SortedFunc(maps.Values(g.buffers), func(a, b *readBuffer) int { return len(b.cache.bodies) - len(a.cache.bodies) })
	for _, buf := range largestFirst {
		buf.dropSettledBodies()
		awaited := len(g.polls[buf.pollKind()]) > 0
		for _, seq := range slices.Backward(slices.Sorted(maps.Keys(buf.cache.bodies))) {
			if g.cached <= budget/8*7 {
				return
			}
			if !awaited || !slices.Contains(buf.ahead.selected, seq) {
				buf.recordEvicted(seq)
				buf.dropBody(seq)
			}
		}
	}
}

// sweep returns the memory of idle group states to the node. It runs periodically while anything is cached.
func (g *servedGroup) sweep() {
	for _, buf := range g.buffers {
		if buf.cache.used || buf.ahead.running {
			buf.dropSettledBodies()
		} else {
			buf.dropBodies()
		}
		buf.cache.used = false
	}
	g.sweeper = nil
	if g.cached > 0 {
		g.sweeper = g.coord.afterFunc(sweepEvery, g.sweep)
	}
}

// On a standard queue the scan for other group keys runs far ahead of the cache. A second position follows the consumers and
// reads the same messages again in bulk, which costs much less than reading each by its sequence.

// recordEvicted moves that second position back to an evicted message.
func (buf *readBuffer) recordEvicted(seq uint64) {
	if buf.isRoundRobin() && (buf.cache.refillFrom == 0 || seq < buf.cache.refillFrom) {
		buf.cache.refillFrom = seq
	}
}

// startRefill requests one read if evicted messages fit into the cache again.
func (g *servedGroup) startRefill(buf *readBuffer) {
	if buf.cache.refillFrom != 0 && g.cached+max(domain.MaxMessageSize, buf.cache.meanSize) < g.budget() {
		buf.ahead.wantsRefill = true
		g.startReading(buf)
	}
}

// refill caches the next evicted messages. Any that the replica lacks are read by sequence when they are due. The caller holds
// Coordinator.mu, which is released during the read.
func (g *servedGroup) refill(buf *readBuffer) error {
	position, from := buf.cache.refillFrom, max(buf.cache.refillFrom, buf.Floor()+1)
	var got []jsclient.Message
	err := g.coord.withoutLock(func(ctx context.Context) (err error) {
		got, err = g.coord.store.Account.Scan(ctx, buf.stream, buf.filter, from, messagesPerRead, domain.MaxMessageSize)
		return err
	})
	buf.ahead.wantsRefill = false
	if err != nil || position == 0 || position != buf.cache.refillFrom {
		return err
	}
	buf.countDirect(len(got))
	buf.cacheMessages(got)
	buf.cache.refillFrom = 0
	if len(got) > 0 && got[len(got)-1].Seq+1 < buf.ReadFrom() {
		buf.cache.refillFrom = got[len(got)-1].Seq + 1
	}
	return nil
}
