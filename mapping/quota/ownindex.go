package quota

import (
	"context"
	"slices"
	"sort"

	"dms/mapping/groupstate"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go/jetstream"
)

// ownIndex measures the live messages in a queue's own stream: those that are not consumed. The stream's size is known, so it suffices
// to read either all live messages or all consumed ones.
type ownIndex struct {
	first    uint64               // of the stream at the last measurement
	consumed groupstate.SeqRanges // at the last measurement
	blocks   []ownBlock           // in order, without overlap
	// spare is the size of the consumed messages when all live ones were last known. It stays a lower bound until the stream is purged.
	spare int64
}

// ownBlock sums up a range of sequences as it was when it was read. It is current while it has the same number of live messages.
type ownBlock struct {
	first, last              uint64
	live                     uint64
	liveBytes, consumedBytes int64
}

func (x *ownIndex) measure(ctx context.Context, storage QueueStorage, e effort) (Size, error) {
	state, err := storage.State(ctx)
	whole := Size{Most: int64(state.Bytes)}
	if err != nil || e.satisfiedBy(whole) {
		return whole, err
	}
	consumed, err := storage.Consumed(ctx)
	if err != nil {
		return whole, err
	}
	consumed = consumed.Within(state.FirstSeq, state.LastSeq)
	live := newCounter(consumed.Gaps(state.FirstSeq, state.LastSeq))
	x.update(state, consumed, live)
	source := selection{storage, schema.StreamName(storage.ID()), ">"}
	for reads := 0; ; reads++ {
		size, fewer, more := x.size(state, live)
		outOfTime := reads > 0 && e.expired()
		if e.satisfiedBy(size) || outOfTime {
			return size, nil
		}
		// The side with fewer messages usually ends first. If its messages are much larger, the other one does.
		unread := fewer
		if reads%2 == 1 {
			unread = more
		}
		complete, err := x.read(ctx, source, unread, live)
		if err != nil || !complete { // the stream was purged, so its state is outdated
			return size, err
		}
	}
}

// update drops what is no longer true of the stream.
func (x *ownIndex) update(state jetstream.StreamState, consumed groupstate.SeqRanges, live counter) {
	before := x.consumed.Within(state.FirstSeq, state.LastSeq)
	if revived := before.Intersect(live.seqs); len(revived) > 0 { // by a seek or a new group
		*x = ownIndex{}
	}
	if x.first != state.FirstSeq {
		x.spare = 0
	}
	x.first, x.consumed = state.FirstSeq, consumed
	x.blocks = slices.DeleteFunc(x.blocks, func(b ownBlock) bool { return b.first < state.FirstSeq || b.last > state.LastSeq })
	for i, b := range x.blocks {
		if live.between(b.first, b.last) == 0 {
			x.blocks[i] = ownBlock{first: b.first, last: b.last, consumedBytes: b.consumedBytes + b.liveBytes}
		}
	}
}

// size returns the size of the live messages. Unless it is exact, it also returns the live and the consumed sequences that no current
// block covers, the smaller set first.
func (x *ownIndex) size(state jetstream.StreamState, live counter) (_ Size, fewer, more groupstate.SeqRanges) {
	var covered groupstate.SeqRanges
	var liveBytes, consumedBytes int64
	for _, b := range x.blocks {
		consumedBytes += b.consumedBytes
		if b.live == live.between(b.first, b.last) {
			liveBytes += b.liveBytes
			covered.Add(b.first, b.last)
		}
	}
	unread := covered.Gaps(state.FirstSeq, state.LastSeq)
	unreadLive, unreadConsumed := unread.Intersect(live.seqs), unread.Intersect(x.consumed)
	most := max(int64(state.Bytes)-max(consumedBytes, x.spare), liveBytes)
	switch {
	case len(unreadLive) == 0:
		x.spare = int64(state.Bytes) - liveBytes
		return Size{liveBytes, liveBytes}, nil, nil
	case len(unreadConsumed) == 0:
		return Size{most, most}, nil, nil
	case unreadLive.Count(0) <= unreadConsumed.Count(0):
		return Size{liveBytes, most}, unreadLive, unreadConsumed
	}
	return Size{liveBytes, most}, unreadConsumed, unreadLive
}

// read adds a block at the first of the wanted sequences, or replaces the outdated block there. It reports whether the stream had
// all messages of that block.
func (x *ownIndex) read(ctx context.Context, source selection, wanted groupstate.SeqRanges, live counter) (complete bool, _ error) {
	first := wanted[0][0]
	nearby := wanted.Within(first, first+blockMessages-1)
	last := nearby[len(nearby)-1][1]
	i := sort.Search(len(x.blocks), func(i int) bool { return x.blocks[i].last >= first })
	if i < len(x.blocks) && x.blocks[i].first <= first {
		first, last = x.blocks[i].first, x.blocks[i].last
		x.blocks = slices.Delete(x.blocks, i, i+1)
	} else if i < len(x.blocks) {
		last = min(last, x.blocks[i].first-1)
	}
	messages, err := source.read(ctx, first, last+1-first)
	if err != nil {
		return false, err
	}
	b, found := ownBlock{first: first, last: last}, uint64(0)
	if n := len(messages); n > 0 {
		b.last = min(last, messages[n-1].Seq)
	}
	b.live = live.between(b.first, b.last)
	for _, m := range messages {
		if m.Seq > b.last {
			break
		}
		found++
		if live.seqs.Has(m.Seq) {
			b.liveBytes += m.StoredSize()
		} else {
			b.consumedBytes += m.StoredSize()
		}
	}
	x.insert(i, b)
	return found == b.last+1-b.first, nil
}

// insert puts a block at an index. It joins a small block to its predecessor, so that frequent reads do not make the index large.
func (x *ownIndex) insert(i int, b ownBlock) {
	if i > 0 {
		p := x.blocks[i-1]
		joined := ownBlock{p.first, b.last, p.live + b.live, p.liveBytes + b.liveBytes, p.consumedBytes + b.consumedBytes}
		small := joined.last-joined.first < blockMessages && joined.liveBytes+joined.consumedBytes <= blockBytes/2
		if p.last+1 == b.first && small {
			x.blocks[i-1] = joined
			return
		}
	}
	x.blocks = slices.Insert(x.blocks, i, b)
}

// counter counts the members of a set of sequences in any range, in logarithmic time.
type counter struct {
	seqs   groupstate.SeqRanges
	before []uint64 // for each range of seqs, and for the end, the number of members before it
}

func newCounter(seqs groupstate.SeqRanges) counter {
	c := counter{seqs, make([]uint64, len(seqs)+1)}
	for i, run := range seqs {
		c.before[i+1] = c.before[i] + run[1] + 1 - run[0]
	}
	return c
}

// between returns the number of members from first to last, inclusive.
func (c counter) between(first, last uint64) uint64 { return c.below(last+1) - c.below(first) }

func (c counter) below(seq uint64) uint64 {
	i := sort.Search(len(c.seqs), func(i int) bool { return c.seqs[i][1] >= seq })
	if i < len(c.seqs) && c.seqs[i][0] < seq {
		return c.before[i] + seq - c.seqs[i][0]
	}
	return c.before[i]
}
