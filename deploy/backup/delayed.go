package backup

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// maxDelayed limits the delayed messages that a restore indexes, at about 150 bytes each. As many again are indexed if they were
// already due. Beyond that, a delayed message may be restored twice.
const maxDelayed = 1 << 19

// delayedIndex finds the delayed messages that a backup also holds in their queue, because they moved while it was read. An ID alone
// does not prove that: an Idempotency-Key that is used again after its window gives another message the same ID.
type delayedIndex struct {
	read time.Time // when the backup read schema.DelayStream
	byID map[string][]*delayedEntry
}

type delayedEntry struct {
	stored, due int64 // Unix nanoseconds
	moved       bool
}

func delayedID(m jsclient.Message) string {
	return cmp.Or(m.Header.Get(schema.HeaderID), m.Subject[strings.LastIndexByte(m.Subject, '.')+1:])
}

func (v *Verified) indexDelayed(ctx context.Context) error {
	s := v.stream(schema.DelayStream)
	v.delayed = delayedIndex{read: s.Started, byID: make(map[string][]*delayedEntry)}
	v.cancelled = newCancellations(s)
	return v.eachStored(ctx, s, func(int64) {}, func(m jsclient.Message) error {
		if strings.HasPrefix(m.Subject, "due.") && m.Header.Get(schema.HeaderSubject) == "" { // a seal or a tombstone
			v.cancelled.add(m)
			return nil
		}
		if !v.restores(s, m) {
			return nil
		}
		millis, _ := strconv.ParseInt(m.Header.Get(schema.HeaderDue), 10, 64) // without a time, the message is due
		due, limit := time.UnixMilli(millis), maxDelayed
		if due.Before(v.project.Ended.Add(clocksApart)) {
			limit *= 2
		}
		if all := v.delayed.byID; len(all) < limit {
			id := strings.Clone(delayedID(m))
			all[id] = append(all[id], &delayedEntry{stored: m.Stored.UnixNano(), due: due.UnixNano()})
		}
		return nil
	})
}

// sourcesOf returns the entries from which a message of a queue came.
func (x delayedIndex) sourcesOf(m jsclient.Message) (sources []*delayedEntry) {
	for _, e := range x.byID[m.Header.Get(jetstream.MsgIDHeader)] {
		accepted := schema.LineageOf(m).Accepted
		matches := accepted.UnixNano() == e.stored
		if accepted.IsZero() { // moved by an earlier version
			earliest := m.Stored.Add(clocksApart)
			matches = earliest.After(x.read) && earliest.UnixNano() > e.due
		}
		if matches {
			sources = append(sources, e)
		}
	}
	return sources
}

// hasMoved reports whether an entry of schema.DelayStream is already in its queue.
func (x delayedIndex) hasMoved(m jsclient.Message) bool {
	return slices.ContainsFunc(x.byID[delayedID(m)], func(e *delayedEntry) bool { return e.moved && e.stored == m.Stored.UnixNano() })
}

// awaitsSameID reports whether another message with the deduplication ID of a queued message is still delayed.
func (x delayedIndex) awaitsSameID(m jsclient.Message) bool {
	return slices.ContainsFunc(x.byID[m.Header.Get(jetstream.MsgIDHeader)], func(e *delayedEntry) bool { return !e.moved })
}
