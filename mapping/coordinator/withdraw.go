package coordinator

import (
	"cmp"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/base/errcode"
)

// WithdrawRequest skips or dead-letters a message. The sender must have read it: settling an unused sequence would drop a future one.
type WithdrawRequest struct {
	Group      domain.GroupID `json:"group"`
	Kind       domain.Kind    `json:"kind"`
	Gen        uint32         `json:"gen"`
	Start      uint64         `json:"start"`           // where the group state begins if the group has never polled
	Since      uint64         `json:"since,omitempty"` // see schema.Group
	Seq        uint64         `json:"seq"`
	DeadLetter bool           `json:"dead_letter"`
	Reason     string         `json:"reason"`
	Moved      bool           `json:"moved,omitempty"` // a redrive has stored it elsewhere, so it counts as acknowledged
}

const reasonWithdrawn = "dead-lettered manually"

var errWithdrawReset = errcode.Errorf(errcode.Unavailable, "the consumer group's position was reset during the request; check the message and retry")

// withdraw stores the dead letter before it settles the message, so a failure in between leaves a duplicate and loses nothing.
func (h *Coordinator) withdraw(r WithdrawRequest, respond func(struct{}, error)) {
	done := func(err error) { respond(struct{}{}, err) }
	g := h.group(r.Group)
	v := g.buffer(r.Kind)
	v.begin(origin{Start: r.Start, Since: r.Since})
	if r.Moved {
		g.settleWithdrawn(v, r, groupstate.Acknowledged, done)
		return
	}
	if !r.DeadLetter || v.Gen() != r.Gen || v.Done(r.Seq) {
		g.settleWithdrawn(v, r, groupstate.Skipped, done)
		return
	}
	failures, reason := v.FailuresOf(r.Seq), cmp.Or(r.Reason, v.ReasonOf(r.Seq), reasonWithdrawn)
	h.spawn(func() {
		outcome, err := g.deadLetterOne(h.s.Store.Base, v, r.Gen, r.Seq, failures, reason)
		h.mu.Lock()
		defer h.unlock()
		switch {
		case h.endedBy != nil:
			done(peer.ErrElsewhere)
		case h.groups[r.Group] != g:
			done(&errcode.Error{Code: errcode.GroupNotFound})
		case err != nil:
			done(readError(err))
		default:
			g.settleWithdrawn(v, r, outcome, done)
			g.newMessages(domain.Dead)
		}
	})
}

// settleWithdrawn calls done once the journal has the settlement. The caller holds h.mu.
func (g *servedGroup) settleWithdrawn(v *readBuffer, r WithdrawRequest, o groupstate.Outcome, done func(error)) {
	if v.Gen() != r.Gen {
		done(errWithdrawReset)
		return
	}
	v.Withdraw(r.Seq, o)
	v.dropBody(r.Seq)
	g.h.changed[v.name] = v.State
	g.h.whenJournaled(done)
	g.serve()
}
