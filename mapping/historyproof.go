package mapping

import (
	"context"

	"dms/mapping/dms"
	"dms/mapping/internal/proof"
	"dms/mapping/layout"
	"dms/mapping/line"
)

// deduce gives a settled message the outcome that the group's counts, dead letters and filter prove, if none is recorded.
func (h *groupHistory) deduce(ctx context.Context) error {
	p := h.progress
	if h.Outcome != dms.OutcomeSettled || !h.t.inQueue() || p.Message.Tally == nil {
		return nil
	}
	c := proof.Case{
		Seq: h.t.seq, Tally: *p.Message.Tally, Moved: p.Gen > 0, Origin: h.g.Since, Settled: p.Floor + p.Done,
		Consumed: h.t.presence == dms.PresenceConsumed, Routing: h.g.Routing(), NeverSet: h.g.Revision == 0,
		Selects:       func() (bool, error) { return h.selects(ctx) },
		HasAllLetters: func() (bool, error) { return h.hasAllLetters(ctx) },
	}
	if h.g.Freed == 0 { // a seek replaces Start
		c.Origin = max(h.g.Start, h.g.Since)
	}
	o, err := c.Outcome()
	if o != line.Unknown {
		h.Outcome, h.deduced = proof.Name(o), true
	}
	return err
}

// selects evaluates the group's current filter on the message.
func (h *groupHistory) selects(ctx context.Context) (bool, error) {
	v, err := inSearchSlot(ctx, h.s, func() (dms.Verdict, error) {
		return h.s.b.TestRouting(ctx, h.ref, h.q.Mode, h.g.Routing(), h.t.filterable())
	})
	return v.Delivers(), err
}

// hasAllLetters compares the group's stored dead letters with its count. It reads the count last, so that the count includes every
// dead letter that was found.
func (h *groupHistory) hasAllLetters(ctx context.Context) (bool, error) {
	stored, err := h.s.CountToEnd(ctx, layout.DeadStream, layout.DeadFilter(h.ref), 1)
	if err != nil || stored == 0 {
		return false, err
	}
	p, err := h.s.ProgressAt(ctx, h.q, h.ref, dms.Live, h.t.seq)
	return err == nil && p.Gen == h.progress.Gen && p.Message.Letters == stored, err
}
