package home

import (
	"context"
	"strconv"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A poll of a FIFO queue that finds a group key taken has the home search the queue for another one. Most queues have no other, and
// their backlog would be read twice. JetStream announces each message with its headers, so the home knows where a search is in vain.

// lastKey says that the last messages of a FIFO queue all have one group key, or all have none. Home.mu guards it.
type lastKey struct {
	key      uint64
	from, to uint64    // their sequences; 0 is that none is known
	checked  time.Time // when no message was missing behind them, or the home began to ask
}

// HearMessage takes JetStream's announcement of a message, if the home of its queue is here. It takes the token that the queue has in
// subjects.
func (s *Homes) HearMessage(queue string, header nats.Header) {
	seq, err := strconv.ParseUint(header.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil || len(queue) != 32 {
		return
	}
	if h := s.HomeOf(dms.QueueID(layout.Hyphenate(queue))); h != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.lastKey.hear(seq, layout.GroupKeyHash(streams.Message{Header: header}), time.Now())
	}
}

func (k *lastKey) hear(seq, key uint64, now time.Time) {
	switch {
	case seq <= k.to:
	case k.to > 0 && seq == k.to+1 && key == k.key:
		k.to, k.checked = seq, now
	default:
		*k = lastKey{key: key, from: seq, to: seq, checked: now}
	}
}

// searchIsInVain reports whether a line that has nothing to hand out would only read more messages that have to wait. The caller
// holds h.mu.
func (h *Home) searchIsInVain(v *bufferedLine, now time.Time) bool {
	k := &h.lastKey
	if v.kind != dms.Live || k.to == 0 || v.ReadFrom() < k.from || !v.hasEnoughAhead() || !v.KeyWaits(k.key) {
		return false
	}
	if now.Sub(k.checked) >= recheck {
		k.checked = now
		next := k.to + 1
		h.s.Spawn(func() { h.checkLastKey(next) })
	}
	return true
}

// checkLastKey has the groups search after all if the announcement of a sequence was lost, which no later one has shown.
func (h *Home) checkLastKey(next uint64) {
	ctx, cancel := context.WithTimeout(h.base, streams.HoldFor)
	defer cancel()
	found, err := h.s.Next(ctx, layout.StreamName(h.Q.Ref.Queue), ">", next)
	if err == nil && found == nil {
		return
	}
	h.mu.Lock()
	if h.lastKey.to < next {
		h.lastKey = lastKey{}
	}
	h.mu.Unlock()
	h.newMessages()
}
