package workload

import (
	"cmp"
	"slices"
	"time"

	"dms/e2e/history"
)

// Gap returns the longest time after from in which clients waited to send to a queue, or to acknowledge, and none of them
// succeeded. One slow request among successful ones of its kind is no gap. Gap also returns the operation that ended it.
func Gap(from time.Duration, operations []Operation) (longest time.Duration, last Operation) {
	type service struct {
		queue string
		op    history.Op
	}
	byService := make(map[service][]Operation)
	for _, o := range operations {
		of := service{o.Queue, o.Op}
		byService[of] = append(byService[of], o)
	}
	for _, all := range byService {
		slices.SortFunc(all, func(a, b Operation) int { return cmp.Compare(a.End, b.End) })
		since := make([]time.Duration, len(all)) // when the first began of those that end no sooner
		for i := len(all) - 1; i >= 0; i-- {
			since[i] = all[i].Start
			if i+1 < len(all) {
				since[i] = min(since[i], since[i+1])
			}
		}
		served := from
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
