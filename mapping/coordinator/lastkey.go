package coordinator

import (
	"context"
	"slices"
	"strconv"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// When all known keys of a FIFO queue are busy, a poll scans ahead for another. Most queues have none, so every group and every new
// coordinator would read the backlog twice. The coordinator therefore journals the keys of the messages that JetStream announces or that
// groups read, and reads only the few that it has missed.

// maxKeyRuns limits the number of ranges. The oldest are dropped.
const maxKeyRuns = 16

// keyRuns are ranges at the end of a FIFO queue whose messages all have the same group key, or none. Such a fact never becomes
// false, so it may be journaled late or not at all.
type keyRuns journal.KeyRuns

// last returns the highest sequence about which anything is known.
func (k *keyRuns) last() uint64 {
	if len(k.Ranges) == 0 {
		return k.After
	}
	return k.Ranges[len(k.Ranges)-1][1]
}

// firstUnknown returns the first sequence at or after from that is not in the runs.
func (k *keyRuns) firstUnknown(from uint64) uint64 {
	for _, r := range k.Ranges {
		if r[0] <= from && from <= r[1] {
			return r[1] + 1
		}
	}
	return from
}

// discardThrough drops the knowledge of all sequences up to upTo.
func (k *keyRuns) discardThrough(upTo uint64) {
	k.After = max(k.After, upTo)
	if k.Ranges = slices.DeleteFunc(k.Ranges, func(r groupstate.Run) bool { return r[1] <= upTo }); len(k.Ranges) > 0 {
		k.Ranges[0][0] = max(k.Ranges[0][0], upTo+1)
	}
}

// lastKey is a coordinator's keyRuns, with the state of their upkeep. Coordinator.mu guards it.
type lastKey struct {
	keyRuns
	unstored int       // messages recorded since the runs were last journaled
	checked  time.Time // when the runs were last known to reach the end, or a check began; zero if never
	reading  bool      // a gap is being read
}

func (k *lastKey) note(seq, key uint64) {
	if key != k.Key && seq > k.last() {
		k.discardThrough(k.last())
		k.Key, k.unstored = key, 0
	}
	switch {
	case seq <= k.After || key == k.Key && k.Ranges.Has(seq):
	case key != k.Key:
		k.discardThrough(seq)
	default:
		k.Ranges.Add(seq, seq)
		k.Ranges = slices.Delete(k.Ranges, 0, max(len(k.Ranges)-maxKeyRuns, 0))
		k.unstored++
	}
}

func (k *lastKey) recordAll(read []jsclient.Message) {
	for _, f := range read {
		k.note(f.Seq, schema.GroupKeyHash(f))
	}
}

// toStore returns the runs for the next journal page, or nil if they would not save a successor a read.
func (k *lastKey) toStore(snapshot bool) *journal.KeyRuns {
	if k.Ranges.Count(0) < messagesPerRead || k.unstored < messagesPerRead && !snapshot {
		return nil
	}
	k.unstored = 0
	return &journal.KeyRuns{Key: k.Key, Ranges: slices.Clone(k.Ranges), After: k.After}
}

// OnMessage processes JetStream's announcement of a message at a local coordinator. queue is the queue's token in subjects.
func (m *Manager) OnMessage(queue string, header nats.Header) {
	seq, err := strconv.ParseUint(header.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil || len(queue) != 32 {
		m.WakeCoordinator(queue)
		return
	}
	if c := m.CoordinatorOf(domain.QueueID(schema.Hyphenate(queue))); c != nil {
		defer c.contain()
		c.locked(func() {
			if seq >= c.lastKey.last() {
				c.lastKey.checked = time.Now()
			}
			c.lastKey.note(seq, schema.GroupKeyHash(jsclient.Message{Header: header}))
		})
		c.announce(seq)
	}
}

// canSkipScan reports whether a group state without deliverable messages should stop reading, because the unread messages are
// mostly known to have a blocked key. The coordinator reads the unknown ones once for all groups. The caller holds Coordinator.mu.
func (c *Coordinator) canSkipScan(buf *readBuffer, now time.Time) bool {
	k, from := &c.lastKey, buf.ReadFrom()
	if buf.kind != domain.Live || len(k.Ranges) == 0 || from <= k.After || !buf.hasEnoughAhead() || !buf.KeyWaits(k.Key) {
		return false
	}
	known := k.Ranges.Count(from)
	unknown := max(k.last()+1, from) - from - known
	if unknown > known || known < messagesPerRead && k.checked.IsZero() {
		return false
	}
	if unknown > 0 && !k.reading {
		k.reading = true
		gap := k.firstUnknown(from)
		c.spawn(func() { c.readKeys(gap) })
	}
	if now.Sub(k.checked) >= recheck {
		k.checked = now
		last := k.last()
		c.spawn(func() { c.checkLastKey(last) })
	}
	return true
}

// readKeys reads messages whose announcements were lost, or reached no coordinator. If that fails, the groups scan.
func (c *Coordinator) readKeys(from uint64) {
	ctx, cancel := context.WithTimeout(c.base, jsclient.FailoverTimeout)
	defer cancel()
	read, _ := c.store.Account.ScanToEnd(ctx, schema.StreamName(c.Queue.Ref.Queue), ">", from, messagesPerRead, domain.MaxMessageSize)
	c.locked(func() {
		k := &c.lastKey
		if k.recordAll(read); !k.Ranges.Has(from) {
			k.discardThrough(from)
		}
		k.reading = false
	})
	c.newMessages()
}

// checkLastKey looks for messages after the last known one. If their announcements were lost, no gap would show it.
func (c *Coordinator) checkLastKey(known uint64) {
	ctx, cancel := context.WithTimeout(c.base, jsclient.FailoverTimeout)
	defer cancel()
	stream := schema.StreamName(c.Queue.Ref.Queue)
	info, err := c.store.Account.Info(ctx, stream, nil)
	if err == nil && info.State.LastSeq <= known {
		return
	}
	var last jsclient.Message
	if err == nil {
		last, err = c.store.Account.Get(ctx, stream, info.State.LastSeq)
	}
	c.locked(func() {
		if k := &c.lastKey; err == nil {
			k.note(last.Seq, schema.GroupKeyHash(last))
		} else {
			k.discardThrough(known)
		}
	})
	c.newMessages()
}
