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
	Since      uint64         `json:"since,omitempty"` // without Start: the first sequence that the group counts
	Seq        uint64         `json:"seq"`
	DeadLetter bool           `json:"dead_letter"`
	Reason     string         `json:"reason"`
	Moved      bool           `json:"moved,omitempty"` // a redrive has stored it elsewhere, so it counts as acknowledged
}

const reasonWithdrawn = "dead-lettered manually"

var errWithdrawReset = errcode.Errorf(errcode.Unavailable, "the consumer group's position was reset during the request; check the message and retry")

// withdraw stores the dead letter before it settles the message, so a failure in between leaves a duplicate and loses nothing.
func (c *Coordinator) withdraw(r WithdrawRequest, respond func(struct{}, error)) {
	done := func(err error) { respond(struct{}{}, err) }
	g := c.group(r.Group)
	buf := g.buffer(r.Kind)
	buf.begin(origin{Start: r.Start, Since: r.Since})
	if r.Moved {
		g.settleWithdrawn(buf, r, groupstate.Acknowledged, done)
		return
	}
	if !r.DeadLetter || buf.Gen() != r.Gen || buf.Done(r.Seq) {
		g.settleWithdrawn(buf, r, groupstate.Skipped, done)
		return
	}
	failures, reason := buf.FailuresOf(r.Seq), cmp.Or(r.Reason, buf.ReasonOf(r.Seq), reasonWithdrawn)
	c.spawn(func() {
		round := buf.newDeadLetterRound(r.Gen)
		outcome, err := round.storeOne(c.store.Base, r.Seq, failures, reason)
		round.end()
		c.mu.Lock()
		defer c.unlock()
		switch {
		case c.endedBy != nil:
			done(peer.ErrElsewhere)
		case c.groups[r.Group] != g:
			done(&errcode.Error{Code: errcode.GroupNotFound})
		case err != nil:
			done(readError(err))
		default:
			g.settleWithdrawn(buf, r, outcome, done)
			g.newMessages(domain.Dead)
		}
	})
}

// settleWithdrawn calls done once the journal has the settlement. The caller holds Coordinator.mu.
func (g *servedGroup) settleWithdrawn(buf *readBuffer, r WithdrawRequest, o groupstate.Outcome, done func(error)) {
	if buf.Gen() != r.Gen {
		done(errWithdrawReset)
		return
	}
	buf.Withdraw(r.Seq, o)
	buf.dropBody(r.Seq)
	g.coord.changed[buf.name] = buf.State
	g.coord.whenJournaled(done)
	g.serve()
}
