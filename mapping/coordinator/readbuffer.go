package coordinator

import (
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/store"
)

// readBuffer is a group's state for one kind of message, with the messages that were read ahead for it. Coordinator.mu guards it, and its
// methods expect the caller to hold that lock unless they say otherwise.
type readBuffer struct {
	*groupstate.State // which messages wait, are in flight or are settled; the only part that is journaled

	group  *servedGroup
	queue  *store.Queue
	name   string // of the state in the journal
	kind   domain.Kind
	stream string // that stores the messages
	filter string // the subjects of the group's messages in that stream

	cache  messageCache // the contents of waiting messages
	ahead  readAhead    // what must be read next, and how the latest reads went
	end    streamEnd    // whether the stream may have unread messages
	expiry expiryCheck  // when to check that the oldest message is still stored

	unsheddable    int                 // how many messages the state tracked when it last could shed none
	deadLettering  bool                // deadLetterAll is running
	onDeadLettered map[uint64][]func() // called once the message has been dead-lettered
}

// isRoundRobin reports whether delivery is round-robin across group keys. A key with few messages may then lie behind one
// with many. A forwarder delivers everything anyway, and a group state with the minimum capacity cannot afford the scan.
func (buf *readBuffer) isRoundRobin() bool {
	return buf.Keyed() && buf.kind == domain.Live && buf.queue.Mode == domain.Normal && buf.group.forwarder == nil && buf.Capacity() > minCapacity
}

// pollKind returns the kind of the polls that get these messages. Redriven messages go to the polls for live ones.
func (buf *readBuffer) pollKind() domain.Kind {
	if buf.kind == domain.Dead {
		return domain.Dead
	}
	return domain.Live
}

// canReadMore reports whether a read may find new messages, and the group state has the capacity for them.
func (buf *readBuffer) canReadMore() bool { return buf.mayHaveUnread() && !buf.Full() }

// mayHaveUnread reports whether the stream may have messages at or after the read position.
func (buf *readBuffer) mayHaveUnread() bool {
	return buf.end.reachedAt.IsZero() || buf.ReadFrom() <= buf.end.lastStored
}

// streamEnd is what a group state knows about the end of its stream, from its own reads and from announcements of new messages.
type streamEnd struct {
	reachedAt     time.Time // when the read began that reached the end; zero if there may be more messages
	lastEmptyRead time.Time // when the latest read began that found no more messages, even if more were announced meanwhile
	announcedAt   time.Time // when new messages were last announced without their sequence
	lastStored    uint64    // the highest sequence that was announced, or reported by the durable consumer
	lastStoredAt  time.Time // when a sequence was last announced or reported
}

// forget makes the next poll read the stream, because it may have more messages.
func (e *streamEnd) forget() { e.reachedAt = time.Time{} }

// forgetIfStale forgets an end that was reached so long ago that an announcement may have been lost since.
func (e *streamEnd) forgetIfStale(now time.Time) {
	if now.Sub(e.reachedAt) >= recheck {
		e.forget()
	}
}

// recordAnnounced records that the stream has new messages whose sequences are unknown.
func (e *streamEnd) recordAnnounced(now time.Time) {
	e.forget()
	e.announcedAt = now
}

// recordStored records that the stream has messages up to seq.
func (e *streamEnd) recordStored(seq uint64) {
	e.lastStored = max(e.lastStored, seq)
	e.lastStoredAt = time.Now()
}

// recordEmptyRead records that a read found no more messages. That proves nothing about those that were announced after it started.
func (e *streamEnd) recordEmptyRead(started time.Time) {
	e.lastEmptyRead = started
	if started.After(e.lastStoredAt) {
		e.lastStored = 0 // any unread messages up to there have expired or were purged
	}
	if started.After(e.announcedAt) {
		e.reachedAt = started
	}
}
