package chaos

import (
	"time"

	"dms/e2e/workload"
)

// deathGap is the longest gap that the death of one node should cause.
const deathGap = time.Second

// late reports whether the strike is a death with a longer one.
func (s strike) late() bool { return optimized && s.Fault.death && s.Gap > deathGap }

// felt returns the operations that strike i affected. Those that began before the previous strike was over belong to that one.
func felt(strikes []strike, i int, operations []workload.Operation) (own []workload.Operation) {
	for _, o := range operations {
		if o.End >= strikes[i].From && o.Start <= strikes[i].Whole && (i == 0 || o.Start > strikes[i-1].Whole) {
			own = append(own, o)
		}
	}
	return own
}
