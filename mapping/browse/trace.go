package browse

import (
	"strconv"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/forward"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// trace collects the stored forms of one message: the original, its dead letters and its redriven copies.
type trace struct {
	id       domain.MessageID
	presence domain.Presence
	seq      uint64           // sequence in the queue; 0 if unknown
	message  jsclient.Message // the queued or delayed message; otherwise the first dead letter or redriven copy found

	// letters and redriven hold each group's latest dead letter and redriven copy, without payloads.
	letters, redriven map[domain.GroupID]jsclient.Message
}

func (t *trace) inQueue() bool {
	return t.presence == domain.PresenceStored || t.presence == domain.PresenceConsumed
}

// setMessage records that m was found in its queue. e shows whether m is visible, or consumed and awaiting deletion.
func (t *trace) setMessage(m jsclient.Message, e coordinator.RetainedRange) {
	t.presence, t.seq, t.message = domain.PresenceStored, m.Seq, m
	if m.Seq <= e.Removed && !e.Copies.Has(m.Seq) {
		t.presence = domain.PresenceConsumed
	}
}

// addLetter adds a dead letter or redriven copy, passed newest first, and returns true to continue the scan. If two messages share an ID,
// as after a redrive to the same queue, it ignores the copies of the earlier one.
func (t *trace) addLetter(m jsclient.Message) bool {
	into := &t.letters
	group, seq, isLetter := schema.ParseDeadSubject(m.Subject)
	if !isLetter {
		into, group, seq = &t.redriven, schema.RedrivenGroup(m.Subject), SourceOfRedriven(m)
	}
	if t.presence == domain.PresenceUnknown {
		t.presence, t.seq = domain.PresenceGone, seq
	}
	if _, have := (*into)[group]; have || seq != t.seq {
		return true
	}
	if t.message.Payload == nil {
		t.message = m
	}
	if *into == nil {
		*into = make(map[domain.GroupID]jsclient.Message)
	}
	m.Payload = nil
	(*into)[group] = m
	return true
}

// describe returns the message that a lookup by ID has found. It returns nil if the lookup found no stored message.
func (t *trace) describe() *domain.Peeked {
	var m domain.Peeked
	var isLetter bool
	switch {
	case t.inQueue():
		m, _ = inQueue(t.message)
	case t.presence == domain.PresenceDelayed:
		m, _ = inDelay(t.message)
	case t.message.Payload == nil:
		return nil
	default:
		if m, isLetter = InDead(t.message); !isLetter {
			m.Sequence = SourceOfRedriven(t.message)
		}
	}
	return &m
}

// filterable returns the message as a group's filter sees it. A delayed message has no sequence yet.
func (t *trace) filterable() filter.Message {
	m := t.describe()
	if m == nil || t.inQueue() {
		return forward.Filterable(t.message)
	}
	return filter.Message{Sequence: t.seq, ID: string(m.ID), Sent: m.Sent, MessageTags: m.MessageTags, Payload: m.Payload}
}

// SourceOfRedriven returns the sequence that a redriven message had in its queue, or 0 if that is unknown.
func SourceOfRedriven(m jsclient.Message) uint64 {
	seq, _ := strconv.ParseUint(m.Header.Get(schema.HeaderSource), 10, 64)
	return seq
}
