package coordinator

import (
	"dms/mapping/browse/proof"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
)

// Counting the outcomes of a group's messages. The counts, called a tally, are part of the group's state; see
// line/outcomes.go.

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

// openTally starts counting unless the line does already. The caller holds h.mu.
func (v *bufferedLine) openTally(at origin) {
	switch {
	case v.kind == domain.Dead:
		return
	case v.kind == domain.Redriven:
		v.OpenSharedTally()
	case at.Start > 0:
		v.OpenTally(at.Start, true, at.Spare)
	default:
		v.OpenTally(at.Since, at.Since > 0, false)
	}
	v.Observe(func(r groupstate.Run, o groupstate.Outcome) { v.noteOutcome(r, proof.Name(o)) })
	v.noteFilter()
}

// noteFilter records in the tally which filter decides on the messages that the line reads from now on. The caller holds h.mu.
func (v *bufferedLine) noteFilter() {
	if r := v.g.route.Load(); r != nil && v.kind == domain.Live {
		// The first revision can add a filter to a group that consumers poll, but a group has its target from the start.
		v.NoteFilter(r.filterSum, r.revision == 1 && (r.Filter == "" || r.Target != nil))
	}
}

// openOrigins starts counting for groups, including those that have never polled. The caller holds h.mu.
func (h *Home) openOrigins(groups map[domain.GroupID]origin) {
	for id, at := range groups {
		if _, deleted := h.deletedAt[id]; deleted {
			continue
		}
		g := h.group(id)
		if g.line(domain.Live).openTally(at); at.Redriven {
			g.line(domain.Redriven).openTally(at)
		}
	}
}

// begin starts a line that has not begun. The caller holds h.mu.
func (v *bufferedLine) begin(at origin) {
	if v.Begun() {
		return
	}
	if v.openTally(at); v.kind != domain.Live {
		at.Start = 1
	}
	v.Begin(0, at.Start)
	v.g.h.skipRemoved(v, groupstate.Absent)
}

// absent returns the sequences that were removed as consumed before the line began. The caller holds h.mu.
func (v *bufferedLine) absent() groupstate.Runs {
	if e := v.g.h.space.extent; v.kind == domain.Live && !v.Begun() {
		return e.Copies.Gaps(1, e.Removed)
	}
	return nil
}

// countRemoved gives an outcome to the line's unsettled messages up to last. The caller holds h.mu.
func (v *bufferedLine) countRemoved(last uint64, o groupstate.Outcome) {
	v.CountRemoved(last, v.absent(), o)
	v.g.h.noteChange(v)
}

// seek resets a group's position. The messages that it passes are skipped, and the counts since the last seek restart unless
// m purges the backlog. The caller holds h.mu.
func (v *bufferedLine) seek(m MoveRequest) {
	v.openTally(origin{Start: m.Seq})
	if v.countRemoved(m.Seq-1, groupstate.Skipped); m.Skip {
		v.SkipTo(v.Gen()+1, m.Seq)
	} else {
		v.Begin(v.Gen()+1, m.Seq)
	}
	v.g.h.skipRemoved(v, groupstate.Absent)
}

// expectRedriven records the sequences of messages that were redriven to the group. The caller holds h.mu.
func (g *servedGroup) expectRedriven(stored groupstate.Runs) {
	if len(stored) > 0 {
		v := g.line(domain.Redriven)
		v.openTally(origin{})
		v.Expect(stored)
		g.h.noteChange(v)
	}
}
