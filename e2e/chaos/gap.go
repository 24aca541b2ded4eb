package chaos

import (
	"cmp"
	"slices"
	"time"

	"dms/e2e/history"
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

// gap is the longest time within a strike in which clients waited for a queue and none of
// them succeeded, be it to send or to acknowledge. One request that has bad luck while
// others of its kind succeed is a long wait, but no gap. It also returns the operation that has ended it.
func gap(s *strike, operations []workload.Operation) (longest time.Duration, last workload.Operation) {
	type service struct {
		queue string
		op    history.Op
	}
	byService := make(map[service][]workload.Operation)
	for _, o := range operations {
		of := service{o.Queue, o.Op}
		byService[of] = append(byService[of], o)
	}
	for _, all := range byService {
		slices.SortFunc(all, func(a, b workload.Operation) int { return cmp.Compare(a.End, b.End) })
		since := make([]time.Duration, len(all)) // when the first began of those that end no sooner
		for i := len(all) - 1; i >= 0; i-- {
			since[i] = all[i].Start
			if i+1 < len(all) {
				since[i] = min(since[i], since[i+1])
			}
		}
		served := s.From
		for i, o := range all {
			if silent := o.End - max(served, since[i]); silent > longest {
				longest, last = silent, o
			}
			if o.Status/100 == 2 {
				served = o.End
			}
		}
	}
	return longest, last
}
