package coordinator

import (
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/store"
)

// readBuffer is a group's state for one kind of message, with the messages that were read ahead for it. Coordinator.mu guards it, and its
// methods expect the caller to hold that lock unless they say otherwise.
type readBuffer struct {
	*groupstate.State
	g      *servedGroup
	q      *store.Queue
	name   string // see journal.StateName
	kind   domain.Kind
	stream string
	filter string

	bodies           map[uint64]body // see cache.go
	meanSize         int             // of the payloads of the latest read
	delivered        bool            // since the last sweep
	next             []uint64        // the batch last selected for a poll
	withoutBody      []uint64        // messages of the next batch that are not cached
	wantsMore        bool            // new messages must be read
	prefetch         bool            // the same, although retries fill every batch
	refillFrom       uint64          // the first sequence that was read but did not fit into the cache; 0 if none
	wantsRefill      bool
	upTo             uint64        // read at least up to this sequence
	endSeen          time.Time     // when the end of the stream was reached; zero if there may be more messages
	announcedAt      time.Time     // when new messages were last announced without their sequence
	lastStored       uint64        // the highest sequence that was announced, or reported by the consumer
	storedNoted      time.Time     // when that last happened
	lastDirect       time.Time     // when the latest successful sequential direct read began
	lastRead         time.Time     // when the latest successful read began
	lastEnd          time.Time     // when the latest read began that found no more messages
	oldestSeen       time.Time     // when a read last found the oldest message
	retention        time.Duration // as last applied
	retentionChanged time.Time     // see recheckRetention; zero once the oldest message was found again
	reading          bool
	readFailed       bool     // the last read failed
	shortRead        bool     // the last read returned few messages
	whenIdle         []func() // called when reading ends
	unsheddable      int      // see fitCapacity
	deadLettering    bool
	onDeadLettered   map[uint64][]func() // called once the message has been dead-lettered
}

// isRoundRobin reports whether delivery is round-robin across group keys. A key with few messages may then lie behind one
// with many. A forwarder delivers everything anyway, and a group state with the minimum capacity cannot afford the scan.
func (v *readBuffer) isRoundRobin() bool {
	return v.Keyed() && v.kind == domain.Live && v.q.Mode == domain.Normal && v.g.forwarder == nil && v.Capacity() > minCapacity
}

func (v *readBuffer) pollKind() domain.Kind {
	if v.kind == domain.Dead {
		return domain.Dead
	}
	return domain.Live
}

func (v *readBuffer) canReadMore() bool { return v.mayHaveUnread() && !v.Full() }

func (v *readBuffer) mayHaveUnread() bool {
	return v.endSeen.IsZero() || v.ReadFrom() <= v.lastStored
}

// isScanning reports whether the poll has no messages yet, and no read has reached the end of the stream since it arrived.
func (v *readBuffer) isScanning(p *poll) bool {
	return v.wantsMore && len(v.next) == 0 && v.lastEnd.Before(p.arrivedAt)
}

// wantsReadAhead reports whether more messages should be read before a poll has to wait for them.
func (v *readBuffer) wantsReadAhead() bool {
	switch {
	case !v.Keyed() || v.g.forwarder != nil:
		return len(v.bodies) < readAhead/2 && v.g.hasCapacity() && !v.feedIsStarting()
	case v.isRoundRobin():
		return true
	}
	return len(v.bodies) < keyedAhead && v.g.hasCapacity()
}

// hasEnoughAhead reports whether the next batches of one group key need no read.
func (v *readBuffer) hasEnoughAhead() bool {
	return len(v.bodies) >= readAhead/2 || v.g.cached >= v.g.budget()/2
}

// inMemory returns the messages before the first one that is not cached.
func (v *readBuffer) inMemory(seqs []uint64) []uint64 {
	for i, seq := range seqs {
		if _, has := v.bodies[seq]; !has {
			return seqs[:i]
		}
	}
	return seqs
}

// nextBatch selects the next batch for a poll. If wait is true, messages must be read first.
func (v *readBuffer) nextBatch(p *poll, now time.Time) (seqs []uint64, wait bool) {
	v.next, v.withoutBody, v.wantsMore = nil, v.withoutBody[:0], false
	if v.Held(now.UnixMilli()) {
		return nil, false
	}
	limit := v.g.batchLimit(p, now)
	if pusher := v.g.pusher(); pusher != nil && p.underPolicy() {
		seqs = pusher.next(v, now)
	} else {
		seqs = v.Next(now.UnixMilli(), limit)
	}
	v.next = seqs
	if oldest, at := v.nextExpiryCheck(); oldest != 0 && !now.Before(at) {
		if !slices.Contains(seqs, oldest) {
			v.withoutBody = append(v.withoutBody, oldest)
		} else if !v.retentionChanged.IsZero() {
			v.dropBody(oldest)
		}
	}
	size := 0
	for i, seq := range seqs {
		f, has := v.bodies[seq]
		if !has || v.mayHaveExpired(f, p, now) {
			v.dropBody(seq)
			v.withoutBody = append(v.withoutBody, seq)
			continue
		}
		if size += len(f.Payload); i > 0 && size > domain.MaxMessageSize {
			v.next = seqs[:i+1] // the last one shows where the batch ends
			return seqs[:i], len(v.withoutBody) > 0
		}
	}
	v.wantsMore = len(seqs) < limit && v.canReadMore()
	// A poll accepts a partial batch at the end of the queue, and does not wait for the end of a backlog either.
	return seqs, len(v.withoutBody) > 0 || v.wantsMore && !((v.shortRead || v.HasBacklog()) && len(seqs) > 0)
}

func (v *readBuffer) recordStoredUpTo(seq uint64) {
	v.lastStored, v.storedNoted = max(v.lastStored, seq), time.Now()
}

// recordEnd records that a read found no more messages. That does not count if new ones were announced meanwhile.
func (v *readBuffer) recordEnd(started time.Time) {
	v.lastEnd = started
	if started.After(v.storedNoted) {
		v.lastStored = 0 // any unread messages up to there have expired or were purged
	}
	if started.After(v.announcedAt) {
		v.endSeen = started
	}
}
