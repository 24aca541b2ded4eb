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
	group  *servedGroup
	queue  *store.Queue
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
func (buf *readBuffer) isRoundRobin() bool {
	return buf.Keyed() && buf.kind == domain.Live && buf.queue.Mode == domain.Normal && buf.group.forwarder == nil && buf.Capacity() > minCapacity
}

func (buf *readBuffer) pollKind() domain.Kind {
	if buf.kind == domain.Dead {
		return domain.Dead
	}
	return domain.Live
}

func (buf *readBuffer) canReadMore() bool { return buf.mayHaveUnread() && !buf.Full() }

func (buf *readBuffer) mayHaveUnread() bool {
	return buf.endSeen.IsZero() || buf.ReadFrom() <= buf.lastStored
}

// isScanning reports whether the poll has no messages yet, and no read has reached the end of the stream since it arrived.
func (buf *readBuffer) isScanning(p *poll) bool {
	return buf.wantsMore && len(buf.next) == 0 && buf.lastEnd.Before(p.arrivedAt)
}

// wantsReadAhead reports whether more messages should be read before a poll has to wait for them.
func (buf *readBuffer) wantsReadAhead() bool {
	switch {
	case !buf.Keyed() || buf.group.forwarder != nil:
		return len(buf.bodies) < readAhead/2 && buf.group.hasCapacity() && !buf.feedIsStarting()
	case buf.isRoundRobin():
		return true
	}
	return len(buf.bodies) < keyedAhead && buf.group.hasCapacity()
}

// hasEnoughAhead reports whether the next batches of one group key need no read.
func (buf *readBuffer) hasEnoughAhead() bool {
	return len(buf.bodies) >= readAhead/2 || buf.group.cached >= buf.group.budget()/2
}

// inMemory returns the messages before the first one that is not cached.
func (buf *readBuffer) inMemory(seqs []uint64) []uint64 {
	for i, seq := range seqs {
		if _, has := buf.bodies[seq]; !has {
			return seqs[:i]
		}
	}
	return seqs
}

// nextBatch selects the next batch for a poll. If wait is true, messages must be read first.
func (buf *readBuffer) nextBatch(p *poll, now time.Time) (seqs []uint64, wait bool) {
	buf.next, buf.withoutBody, buf.wantsMore = nil, buf.withoutBody[:0], false
	if buf.Held(now.UnixMilli()) {
		return nil, false
	}
	limit := buf.group.batchLimit(p, now)
	if pusher := buf.group.pusher(); pusher != nil && p.underPolicy() {
		seqs = pusher.next(buf, now)
	} else {
		seqs = buf.Next(now.UnixMilli(), limit)
	}
	buf.next = seqs
	if oldest, at := buf.nextExpiryCheck(); oldest != 0 && !now.Before(at) {
		if !slices.Contains(seqs, oldest) {
			buf.withoutBody = append(buf.withoutBody, oldest)
		} else if !buf.retentionChanged.IsZero() {
			buf.dropBody(oldest)
		}
	}
	size := 0
	for i, seq := range seqs {
		f, has := buf.bodies[seq]
		if !has || buf.mayHaveExpired(f, p, now) {
			buf.dropBody(seq)
			buf.withoutBody = append(buf.withoutBody, seq)
			continue
		}
		if size += len(f.Payload); i > 0 && size > domain.MaxMessageSize {
			buf.next = seqs[:i+1] // the last one shows where the batch ends
			return seqs[:i], len(buf.withoutBody) > 0
		}
	}
	buf.wantsMore = len(seqs) < limit && buf.canReadMore()
	// A poll accepts a partial batch at the end of the queue, and does not wait for the end of a backlog either.
	return seqs, len(buf.withoutBody) > 0 || buf.wantsMore && !((buf.shortRead || buf.HasBacklog()) && len(seqs) > 0)
}

func (buf *readBuffer) recordStoredUpTo(seq uint64) {
	buf.lastStored, buf.storedNoted = max(buf.lastStored, seq), time.Now()
}

// recordEnd records that a read found no more messages. That does not count if new ones were announced meanwhile.
func (buf *readBuffer) recordEnd(started time.Time) {
	buf.lastEnd = started
	if started.After(buf.storedNoted) {
		buf.lastStored = 0 // any unread messages up to there have expired or were purged
	}
	if started.After(buf.announcedAt) {
		buf.endSeen = started
	}
}
