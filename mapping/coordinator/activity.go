package coordinator

import (
	"cmp"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// Activity summarizes why a group's live and redriven messages are unsettled.
type Activity struct {
	groupstate.Activity
	Known int    `json:"k,omitempty"` // messages that the summary covers
	Read  uint64 `json:"n,omitempty"` // the last sequence read from the queue
	// NoNewKeys means that the unread messages are not expected to have further group keys.
	NoNewKeys bool `json:"u,omitempty"`
	// Throttled applies only if messages are ready.
	Throttled domain.Throttle `json:"h,omitempty"`
	// FailingSince is 0 unless every attempt to deliver to the group's target fails. It is in Unix milliseconds.
	FailingSince int64 `json:"fs,omitempty"`
	// ExtendedAt is when a consumer last changed a visibility timeout, in Unix milliseconds, or 0 if this coordinator has seen none.
	ExtendedAt int64 `json:"xa,omitempty"`
}

// activity ignores live messages before sequence first. The caller holds Coordinator.mu.
func (g *servedGroup) activity(first uint64) (a Activity) {
	now := time.Now().UnixMilli()
	a.Throttled, a.ExtendedAt = g.throttle(), g.extendedAt
	if g.forwarder != nil {
		a.FailingSince = g.forwarder.failingSince(time.UnixMilli(now))
	}
	if buf := g.buffers[domain.Redriven]; buf != nil {
		buf.AddActivity(&a.Activity, now, 0)
		a.Known, _ = buf.KnownFrom(0)
	}
	if buf := g.buffers[domain.Live]; buf != nil {
		buf.AddActivity(&a.Activity, now, first)
		known, _ := buf.KnownFrom(first)
		a.Known, a.Read = a.Known+known, buf.ReadFrom()-1
		k := &g.coord.lastKey
		a.NoNewKeys = buf.HasKey(k.Key) && len(k.Ranges) > 0 && k.firstUnknown(buf.ReadFrom()) > k.last() || buf.Ordered() && !buf.Keyed() && k.Key == 0
	}
	return a
}

// BlockedRequest names a group and the first sequence that its queue retains.
type BlockedRequest struct {
	Group domain.GroupID `json:"group"`
	First uint64         `json:"first"`
}

// Blocked lists the keys that have been blocked the longest.
type Blocked struct {
	Total       int                `json:"total"`
	Keys        []BlockedKey       `json:"keys"`
	LastFailure groupstate.Failure `json:"last_failure"`
}

// BlockedKey is a blocked key of the live or the redriven group state.
type BlockedKey struct {
	groupstate.BlockedKey
	Kind domain.Kind `json:"kind"`
}

func (c *Coordinator) listBlocked(r BlockedRequest, respond func(Blocked, error)) {
	c.stopIfFenced()
	g := c.group(r.Group)
	var out Blocked
	for kind, first := range map[domain.Kind]uint64{domain.Live: r.First, domain.Redriven: 0} {
		buf := g.buffers[kind]
		if buf == nil {
			continue
		}
		if f := buf.LastFailure(); f.At > out.LastFailure.At {
			out.LastFailure = f
		}
		for k := range buf.BlockedKeys(time.Now().UnixMilli(), first) {
			if kind == domain.Live && k.Key == c.lastKey.Key {
				k.Behind += c.lastKey.Ranges.Count(max(buf.LastKnown(), k.Seq) + 1)
			}
			out.add(BlockedKey{k, kind})
		}
	}
	respond(out, nil)
}

func (b *Blocked) add(k BlockedKey) {
	b.Total++
	i, _ := slices.BinarySearchFunc(b.Keys, k, func(x, y BlockedKey) int {
		return cmp.Or(cmp.Compare(x.Since, y.Since), cmp.Compare(x.Seq, y.Seq))
	})
	b.Keys = slices.Insert(b.Keys, i, k)[:min(b.Total, domain.MaxBlockedKeys)]
}
