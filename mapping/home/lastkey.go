package home

import (
	"context"
	"slices"
	"strconv"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/line"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A poll of a FIFO queue that finds a group key taken has the home search the queue for another one. Most queues have no other, and
// their backlog would be read twice, for each group and at each home. So a home notes the keys of what JetStream announces and of what
// groups read, and leaves in the journal what it knows. It reads by itself only the few messages that it has missed.

// mostKeyRuns bounds the gaps in what a home knows. The first messages are forgotten.
const mostKeyRuns = 16

// keyRuns are the last messages of a FIFO queue, as far as they are known to have one group key, or none. That stays true, so it may
// be stored late or not at all.
type keyRuns struct {
	Key   uint64    `json:"key,omitempty"`
	Runs  line.Runs `json:"runs"`
	After uint64    `json:"after,omitempty"` // up to this sequence groups have to search by themselves
}

// last is the last sequence of which anything is known.
func (k *keyRuns) last() uint64 {
	if len(k.Runs) == 0 {
		return k.After
	}
	return k.Runs[len(k.Runs)-1][1]
}

// firstUnknown is the first sequence from the given one on that is not in the runs.
func (k *keyRuns) firstUnknown(from uint64) uint64 {
	for _, r := range k.Runs {
		if r[0] <= from && from <= r[1] {
			return r[1] + 1
		}
	}
	return from
}

// forget forgets all up to the sequence.
func (k *keyRuns) forget(upTo uint64) {
	k.After = max(k.After, upTo)
	if k.Runs = slices.DeleteFunc(k.Runs, func(r line.Run) bool { return r[1] <= upTo }); len(k.Runs) > 0 {
		k.Runs[0][0] = max(k.Runs[0][0], upTo+1)
	}
}

// lastKey is what a home knows of them. Home.mu guards it.
type lastKey struct {
	keyRuns
	unstored int       // messages that were noted since the journal has got the runs
	checked  time.Time // when no message was missing behind them, or the home began to ask; zero is never
	reading  bool      // a gap is being read
}

// note takes the key of a message.
func (k *lastKey) note(seq, key uint64) {
	if key != k.Key && seq > k.last() {
		k.forget(k.last())
		k.Key, k.unstored = key, 0
	}
	switch {
	case seq <= k.After || key == k.Key && k.Runs.Has(seq):
	case key != k.Key:
		k.forget(seq)
	default:
		k.Runs.Add(seq, seq)
		k.Runs = slices.Delete(k.Runs, 0, max(len(k.Runs)-mostKeyRuns, 0))
		k.unstored++
	}
}

func (k *lastKey) noteAll(read []streams.Message) {
	for _, f := range read {
		k.note(f.Seq, layout.GroupKeyHash(f))
	}
}

// toStore returns the runs for the next page of the journal, or nil if they would not spare the next home a read.
func (k *lastKey) toStore(snapshot bool) *keyRuns {
	if k.Runs.Count(0) < readAhead || k.unstored < readAhead && !snapshot {
		return nil
	}
	k.unstored = 0
	return &keyRuns{Key: k.Key, Runs: slices.Clone(k.Runs), After: k.After}
}

// HearMessage takes JetStream's announcement of a message, if the home of its queue is here. It takes the token that the queue has in
// subjects.
func (s *Homes) HearMessage(queue string, header nats.Header) {
	seq, err := strconv.ParseUint(header.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil || len(queue) != 32 {
		s.WakeHome(queue)
		return
	}
	if h := s.HomeOf(dms.QueueID(layout.Hyphenate(queue))); h != nil {
		h.mu.Lock()
		if seq >= h.lastKey.last() {
			h.lastKey.checked = time.Now()
		}
		h.lastKey.note(seq, layout.GroupKeyHash(streams.Message{Header: header}))
		h.mu.Unlock()
		h.announce(seq)
	}
}

// searchIsInVain reports whether a line that has nothing to hand out should not read on. What it would read has to wait, but for
// fewer messages that the home reads for all groups. The caller holds h.mu.
func (h *Home) searchIsInVain(v *bufferedLine, now time.Time) bool {
	k, from := &h.lastKey, v.ReadFrom()
	if v.kind != dms.Live || len(k.Runs) == 0 || from <= k.After || !v.hasEnoughAhead() || !v.KeyWaits(k.Key) {
		return false
	}
	known := k.Runs.Count(from)
	unknown := max(k.last()+1, from) - from - known
	if unknown > known || known < readAhead && k.checked.IsZero() {
		return false
	}
	if unknown > 0 && !k.reading {
		k.reading = true
		gap := k.firstUnknown(from)
		h.s.Spawn(func() { h.readKeys(gap) })
	}
	if now.Sub(k.checked) >= recheck {
		k.checked = now
		last := k.last()
		h.s.Spawn(func() { h.checkLastKey(last) })
	}
	return true
}

// readKeys reads messages whose announcements were lost, or came while the queue had no home. If it cannot, the groups search.
func (h *Home) readKeys(from uint64) {
	ctx, cancel := context.WithTimeout(h.base, streams.HoldFor)
	defer cancel()
	read, _ := h.s.ScanToEnd(ctx, layout.StreamName(h.Q.Ref.Queue), ">", from, readAhead, dms.MaxMessageSize)
	h.mu.Lock()
	k := &h.lastKey
	if k.noteAll(read); !k.Runs.Has(from) {
		k.forget(from)
	}
	k.reading = false
	h.mu.Unlock()
	h.newMessages()
}

// checkLastKey looks for messages behind the last known one: no later announcement has shown that theirs were lost.
func (h *Home) checkLastKey(known uint64) {
	ctx, cancel := context.WithTimeout(h.base, streams.HoldFor)
	defer cancel()
	stream := layout.StreamName(h.Q.Ref.Queue)
	info, err := h.s.Info(ctx, stream, nil)
	if err == nil && info.State.LastSeq <= known {
		return
	}
	var last streams.Message
	if err == nil {
		last, err = h.s.Get(ctx, stream, info.State.LastSeq)
	}
	h.mu.Lock()
	if k := &h.lastKey; err == nil {
		k.note(last.Seq, layout.GroupKeyHash(last))
	} else {
		k.forget(known)
	}
	h.mu.Unlock()
	h.newMessages()
}
