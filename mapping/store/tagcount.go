package store

import (
	"context"
	"math/bits"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go/jetstream"
)

// To count subjects from the middle of a stream, JetStream reads every block up to the nearer end, and blocks writes meanwhile. A node
// therefore caches such a count, and updates it by reading only the messages that were sent or consumed since.

const (
	// cheapCount is how many bytes of a stream are cheap to scan, for a count without the cache or for an update of a cached one.
	cheapCount = 16 << 20
	// maxTagCounts limits a node's cached message counts per queue. Each count is for one tag filter.
	maxTagCounts = 32
	// replicaLag is the time that a sent message is assumed to need to reach all replicas.
	replicaLag = time.Second
)

// tagCount is the number of messages in the sequences [from, end) that match a tag filter.
type tagCount struct {
	filter       schema.Group
	from, end, n uint64
	exact        bool // whether the message count is exact; false if sends during the counting may have skewed it
}

// distance returns how many messages must be read to turn c into a count for the range of to.
func (c tagCount) distance(to tagCount) uint64 {
	return max(c.from, to.from) - min(c.from, to.from) + to.end - c.end
}

// tagCounts caches one queue's message counts per tag filter, oldest entry first.
type tagCounts struct {
	mu  sync.Mutex
	all []tagCount
}

// near returns the newest count with want's filter that is at most limit reads away, and does not start before the sequence first.
func (t *tagCounts) near(want tagCount, first, limit uint64) (tagCount, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range slices.Backward(t.all) {
		same := c.filter.Match == want.filter.Match && slices.Equal(c.filter.MessageTags, want.filter.MessageTags)
		if same && c.from >= first && c.end <= want.end && c.distance(want) <= limit {
			return c, true
		}
	}
	return tagCount{}, false
}

func (t *tagCounts) len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.all)
}

// put caches c in place of its group's earlier count. A full cache evicts the oldest.
func (t *tagCounts) put(c tagCount) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = append(slices.DeleteFunc(t.all, func(old tagCount) bool { return old.filter.ID == c.filter.ID }), c)
	t.all = t.all[max(0, len(t.all)-maxTagCounts):]
}

// CountTagged counts the messages from a sequence on that match the tag filter of g.
func (t *Tags) CountTagged(ctx context.Context, q *Queue, g schema.Group, from uint64) (uint64, error) {
	if from <= 1 {
		return t.countAtServer(ctx, q, g, from)
	}
	return t.countCached(ctx, q, g, from, cheapCount)
}

func (t *Tags) countCached(ctx context.Context, q *Queue, g schema.Group, from, cheapBytes uint64) (uint64, error) {
	info, err := t.project.Streams.PresentInfo(ctx, q.Ref.Queue)
	if err != nil {
		return 0, err
	}
	state := info.State
	cheap := cheapBytes / max(1, state.Bytes/max(1, state.Msgs)) // cheapBytes converted to a number of average-sized messages
	if from <= state.FirstSeq+cheap || from+cheap > state.LastSeq {
		return t.countAtServer(ctx, q, g, from)
	}
	c := tagCount{filter: g, from: from, end: state.LastSeq + 1}
	old, ok := q.tagSets.counts.near(c, state.FirstSeq, cheap)
	// Reuse an inexact cached count only while new messages keep arriving. Once sends have stopped, count again.
	if ok = ok && (old.exact || old.end < c.end); ok {
		c.exact = old.exact
		c.n, ok = t.updateCount(ctx, q, old, c)
	}
	if !ok {
		if c.n, c.exact, err = t.recount(ctx, q, c, state); err != nil {
			return 0, err
		}
	}
	q.tagSets.counts.put(c)
	return c.n, nil
}

// recount has JetStream count c, given the stream's state before. exact means that no message was sent shortly before or meanwhile.
func (t *Tags) recount(ctx context.Context, q *Queue, c tagCount, before jetstream.StreamState) (n uint64, exact bool, err error) {
	idle := time.Since(before.LastTime) > replicaLag
	if n, err = t.countAtServer(ctx, q, c.filter, c.from); err != nil || !idle {
		return n, false, err
	}
	after, err := t.project.Streams.PresentInfo(ctx, q.Ref.Queue)
	return n, after.State.LastSeq == before.LastSeq, err
}

// updateCount computes c from the cached count old. It returns false if a read fails.
func (t *Tags) updateCount(ctx context.Context, q *Queue, old, c tagCount) (uint64, bool) {
	sent, ok1 := t.countByReading(ctx, q, c.filter, old.end, c.end)
	rewound, ok2 := t.countByReading(ctx, q, c.filter, c.from, old.from)
	passed, ok3 := t.countByReading(ctx, q, c.filter, old.from, c.from)
	total := old.n + sent + rewound
	return total - min(passed, total), ok1 && ok2 && ok3
}

// countByReading counts the matching messages in [from, end), or returns false if one cannot be read. It filters locally, because a
// filtered read makes JetStream do an expensive count.
func (t *Tags) countByReading(ctx context.Context, q *Queue, g schema.Group, from, end uint64) (n uint64, ok bool) {
	for from < end {
		got, err := t.project.Account.ScanToEnd(ctx, schema.StreamName(q.Ref.Queue), ">", from, int(min(end-from, 500)), 1<<20)
		if err != nil || len(got) == 0 {
			return 0, false
		}
		for _, m := range got {
			if m.Seq != from {
				return 0, false
			}
			if schema.MatchesTags(g.MessageTags, g.Match, schema.SubjectTags(m.Subject)) {
				n++
			}
			from++
		}
	}
	return n, true
}

// countAtServer is CountTagged without the cache. The subject filters for "all of these tags" are disjoint, so their counts are added.
// Those for different tags overlap, so "any of these tags" is computed by inclusion-exclusion.
func (t *Tags) countAtServer(ctx context.Context, q *Queue, g schema.Group, from uint64) (uint64, error) {
	if g.Match == domain.AllTags {
		return t.countAll(ctx, q, g.MessageTags, from)
	}
	var total int64
	for set := uint(1); set < 1<<len(g.MessageTags); set++ {
		var tags []string
		for i, l := range g.MessageTags {
			if set&(1<<i) != 0 {
				tags = append(tags, l)
			}
		}
		n, err := t.countAll(ctx, q, tags, from)
		if err != nil {
			return 0, err
		}
		if bits.OnesCount(set)%2 == 1 {
			total += int64(n)
		} else {
			total -= int64(n)
		}
	}
	return uint64(max(total, 0)), nil
}

func (t *Tags) countAll(ctx context.Context, q *Queue, tags []string, from uint64) (total uint64, err error) {
	for _, filter := range schema.TagSubjects(q.Ref.Queue, tags) {
		n, err := t.project.Account.CountToEnd(ctx, schema.StreamName(q.Ref.Queue), filter, from)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}
