package coordinator

import (
	"dms/mapping/browse/proof"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
)

// Counting the outcomes of a group's messages. The counters are part of the group's state; see
// groupstate/outcomes.go.

// origin is where a group's counts begin. The fields are those of schema.Group.
type origin struct {
	Start uint64 `json:"start,omitempty"`
	Since uint64 `json:"since,omitempty"`

	Spare    bool `json:"spare,omitempty"` // see spared.go
	Redriven bool `json:"redriven,omitempty"`
}

func originOf(g schema.Group) origin {
	return origin{Start: g.Start, Since: g.Since, Spare: g.DefaultStart && g.Freed == 0, Redriven: g.Redriven}
}

// openCounters starts counting unless the group state does already. The caller holds h.mu.
func (v *readBuffer) openCounters(at origin) {
	switch {
	case v.kind == domain.Dead:
		return
	case v.kind == domain.Redriven:
		v.OpenSharedCounters()
	case at.Start > 0:
		v.OpenCounters(at.Start, true, at.Spare)
	default:
		v.OpenCounters(at.Since, at.Since > 0, false)
	}
	v.Observe(func(r groupstate.Run, o groupstate.Outcome) { v.recordOutcome(r, proof.Name(o)) })
	v.recordFilter()
}

// recordFilter records in the counters which filter decides on the messages that the group state reads from now on. The caller holds h.mu.
func (v *readBuffer) recordFilter() {
	if r := v.g.route.Load(); r != nil && v.kind == domain.Live {
		// The first revision can add a filter to a group that consumers poll, but a group has its target from the start.
		v.RecordFilter(r.filterSum, r.revision == 1 && (r.Filter == "" || r.Target != nil))
	}
}

// openOrigins starts counting for groups, including those that have never polled. The caller holds h.mu.
func (h *Coordinator) openOrigins(groups map[domain.GroupID]origin) {
	for id, at := range groups {
		if _, deleted := h.deletedAt[id]; deleted {
			continue
		}
		g := h.group(id)
		if g.buffer(domain.Live).openCounters(at); at.Redriven {
			g.buffer(domain.Redriven).openCounters(at)
		}
	}
}

// begin starts a group state that has not begun. The caller holds h.mu.
func (v *readBuffer) begin(at origin) {
	if v.Started() {
		return
	}
	if v.openCounters(at); v.kind != domain.Live {
		at.Start = 1
	}
	v.Begin(0, at.Start)
	v.g.h.skipRemoved(v, groupstate.Absent)
}

// absent returns the sequences that were removed as consumed before the group state began. The caller holds h.mu.
func (v *readBuffer) absent() groupstate.SeqRanges {
	if e := v.g.h.space.retained; v.kind == domain.Live && !v.Started() {
		return e.Copies.Gaps(1, e.Removed)
	}
	return nil
}

// countRemoved gives an outcome to the group state's unsettled messages up to last. The caller holds h.mu.
func (v *readBuffer) countRemoved(last uint64, o groupstate.Outcome) {
	v.CountRemoved(last, v.absent(), o)
	v.g.h.recordChange(v)
}

// seek resets a group's position. The messages that it passes are skipped, and the counts since the last seek restart unless
// m purges the backlog. The caller holds h.mu.
func (v *readBuffer) seek(m MoveRequest) {
	v.openCounters(origin{Start: m.Seq})
	if v.countRemoved(m.Seq-1, groupstate.Skipped); m.Skip {
		v.SkipTo(v.Gen()+1, m.Seq)
	} else {
		v.Begin(v.Gen()+1, m.Seq)
	}
	v.g.h.skipRemoved(v, groupstate.Absent)
}

// expectRedriven records the sequences of messages that were redriven to the group. The caller holds h.mu.
func (g *servedGroup) expectRedriven(stored groupstate.SeqRanges) {
	if len(stored) > 0 {
		v := g.buffer(domain.Redriven)
		v.openCounters(origin{})
		v.Expect(stored)
		g.h.recordChange(v)
	}
}
