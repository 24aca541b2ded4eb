package coordinator

import "dms/mapping/domain"

// GroupSummary is a group's progress with its live messages, dead letters and redriven messages.
type GroupSummary struct {
	ID       domain.GroupID `json:"i"`
	Live     StateSummary   `json:"l,omitzero"`
	Dead     StateSummary   `json:"d,omitzero"`
	Redriven StateSummary   `json:"a,omitzero"`
	Waiting  int            `json:"w,omitempty"` // polls
	Activity Activity       `json:"y,omitzero"`
	Totals   *Totals        `json:"t,omitempty"`
}

// StateSummary is a group's progress with one kind of message.
type StateSummary struct {
	Started bool   `json:"b,omitempty"`
	Floor   uint64 `json:"f,omitempty"` // all messages up to here are settled
	Done    uint64 `json:"d,omitempty"` // number of settled sequences above the floor
	Out     int    `json:"o,omitempty"` // messages in flight
}

// Summaries returns the progress of all groups. It ignores messages before first, the queue's first sequence.
func (h *Coordinator) Summaries(first uint64) []GroupSummary {
	return h.SummariesOf(Retained{First: first})
}

// SummariesOf is Summaries, and also counts the redriven messages that have expired.
func (h *Coordinator) SummariesOf(at Retained) (all []GroupSummary) {
	first := at.First
	h.mu.Lock()
	defer h.unlock()
	h.stopIfFenced()
	if !h.space.countsExpired && h.needsExpiryCount(h.space.retained.firstSeq(first)) {
		h.space.countsExpired = true
		h.countExpired(func() { h.space.countsExpired = false })
	}
	for id, g := range h.groups {
		one := GroupSummary{ID: id, Waiting: g.waitingConsumers(), Activity: g.activity(h.space.retained.firstSeq(first)), Totals: g.totals(at)}
		for kind, to := range map[domain.Kind]*StateSummary{domain.Live: &one.Live, domain.Dead: &one.Dead, domain.Redriven: &one.Redriven} {
			v := g.buffers[kind]
			if v == nil || !v.Started() {
				continue
			}
			from := uint64(0)
			if kind == domain.Live {
				from = h.space.retained.firstSeq(first)
			}
			_, out := v.KnownFrom(from)
			*to = StateSummary{Started: true, Floor: v.Floor(), Done: v.DoneFrom(from), Out: out}
		}
		all = append(all, one)
	}
	return all
}
