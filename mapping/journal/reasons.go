package journal

import (
	"slices"

	"dms/mapping/groupstate"
	"dms/tenancy/storage/jsclient"
)

// Failure reasons are the only content of a journal that a client can inflate, and the only optional content. A
// reason that does not fit is left out of the journal. The coordinator still has it, so it is lost only if the coordinator changes.

// maxReasonBytes limits the reasons in one snapshot, and in the pages after it.
const maxReasonBytes = 1 << 20

// reasonOverhead is the size of a reason's field name.
const reasonOverhead = len(`,"reason":`)

// limitReasons drops the reasons that fit neither the journal's nor the project's budget, and returns the size of the others.
func (w *Writer) limitReasons(lines map[string][]groupstate.Op, snapshot bool) (kept int) {
	if snapshot {
		w.reasons = 0
	}
	wanted := reasonBytes(lines)
	if wanted == 0 {
		return 0
	}
	if kept = w.project.Quota.ReserveJournal(min(wanted, maxReasonBytes-w.reasons)); kept < wanted {
		dropReasons(lines, kept)
	}
	if !snapshot {
		w.reasons += kept
	}
	return kept
}

func reasonSize(o groupstate.Op) int {
	if o.Reason == "" {
		return 0
	}
	return reasonOverhead + len(jsclient.JSON(o.Reason))
}

// reasonBytes returns the size of the reasons, but stops counting above maxReasonBytes.
func reasonBytes(lines map[string][]groupstate.Op) (total int) {
	for _, ops := range lines {
		for i := 0; i < len(ops) && total <= maxReasonBytes; i++ {
			total += reasonSize(ops[i])
		}
	}
	return total
}

// dropReasons leaves at most budget bytes of reasons. The groups that have any get equal shares, and keep their first reasons.
func dropReasons(lines map[string][]groupstate.Op, budget int) {
	var failing [][]groupstate.Op
	for _, ops := range lines {
		if slices.ContainsFunc(ops, func(o groupstate.Op) bool { return o.Reason != "" }) {
			failing = append(failing, ops)
		}
	}
	for _, ops := range failing {
		share := budget / len(failing)
		for i := range ops {
			if share >= 0 {
				share -= reasonSize(ops[i])
			}
			if share < 0 {
				ops[i].Reason = ""
			}
		}
	}
}
