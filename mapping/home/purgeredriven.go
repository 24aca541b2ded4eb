package home

import (
	"context"

	"dms/mapping/dms"
	"dms/mapping/layout"
)

// settledRedriven returns the floors of the groups that have settled redriven messages to purge. The caller holds h.mu.
func (h *Home) settledRedriven() (floors map[dms.GroupRef]uint64) {
	for id, g := range h.groups {
		if v := g.lines[dms.Redriven]; v != nil && v.Floor() > h.space.purgedRedriven[id] {
			if floors == nil {
				floors = make(map[dms.GroupRef]uint64)
			}
			floors[g.ref] = v.Floor()
		}
	}
	return floors
}

// purgeRedriven frees the space of settled redriven messages, which nothing can list or replay.
func (h *Home) purgeRedriven(ctx context.Context) error {
	var floors map[dms.GroupRef]uint64
	h.locked(func() { floors = h.settledRedriven() })
	if len(floors) == 0 {
		return nil
	}
	if _, err := h.journaledExtent(ctx, false); err != nil { // the same write has the floors
		return err
	}
	for group, floor := range floors {
		if err := h.s.Purge(ctx, layout.DeadStream, layout.RedrivenFilter(group), floor+1); err != nil {
			return err
		}
		h.locked(func() {
			if h.space.purgedRedriven == nil {
				h.space.purgedRedriven = make(map[dms.GroupID]uint64)
			}
			h.space.purgedRedriven[group.Group] = floor
		})
	}
	return nil
}
