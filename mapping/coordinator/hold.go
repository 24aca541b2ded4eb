package coordinator

import (
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// HoldRequest pauses the delivery of a group's dead letters while a redrive moves some of them.
type HoldRequest struct {
	Group    domain.GroupID       `json:"group"`
	Job      domain.JobID         `json:"job"`
	For      time.Duration        `json:"for"`            // 0 resumes delivery
	Redriven bool                 `json:"lane,omitempty"` // the redrive returns them to the group, and may have begun
	Moved    groupstate.SeqRanges `json:"moved,omitempty"`
	Stored   groupstate.SeqRanges `json:"stored,omitempty"` // the sequences of messages that were redriven to the group
}

func (h *Coordinator) hold(w HoldRequest, respond func(bool, error)) {
	g := h.group(w.Group)
	v := g.buffer(domain.Dead)
	if !v.Started() {
		v.Begin(0, 1)
	}
	now := time.Now().UnixMilli()
	v.dropCache() // a redriven dead letter must not be delivered from the cache, or from a lagging replica
	v.Finish(w.Moved)
	g.expectRedriven(w.Stored)
	paused := v.Hold(now, groupstate.Pause{For: string(w.Job), Until: now + w.For.Milliseconds()})
	h.changed[v.name] = v.State
	h.whenJournaled(func(err error) { respond(paused, err) })
	g.hasRedriven = g.hasRedriven || w.Redriven
	g.newMessages(domain.Live, domain.Dead, domain.Redriven)
}
