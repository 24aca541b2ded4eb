package line

import "iter"

// Settled returns the sequences that are done, up to the given number of runs above the floor.
func (l *Line) Settled(most int) Runs {
	var all Runs
	all.Add(1, l.floor)
	return append(all, l.done[:min(most, len(l.done))]...)
}

// Intersect returns the sequences that are in both r and other.
func (r Runs) Intersect(other Runs) (both Runs) {
	for len(r) > 0 && len(other) > 0 {
		both.Add(max(r[0][0], other[0][0]), min(r[0][1], other[0][1]))
		if r[0][1] < other[0][1] {
			r = r[1:]
		} else {
			other = other[1:]
		}
	}
	return both
}

// Union returns the sequences that are in r or other.
func (r Runs) Union(other Runs) (all Runs) {
	for len(r)+len(other) > 0 {
		if len(r) == 0 || len(other) > 0 && other[0][0] < r[0][0] {
			r, other = other, r
		}
		all.Add(r[0][0], r[0][1])
		r = r[1:]
	}
	return all
}

// Within returns the sequences of r from first to last, inclusive.
func (r Runs) Within(first, last uint64) Runs { return r.Intersect(Runs{{first, last}}) }

// Gaps returns the sequences from first to last, inclusive, that are not in r. First must be positive.
func (r Runs) Gaps(first, last uint64) (gaps Runs) {
	for _, run := range r.Within(first, last) {
		gaps.Add(first, run[0]-1)
		first = run[1] + 1
	}
	gaps.Add(first, last)
	return gaps
}

// All yields the sequences in order.
func (r Runs) All() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, run := range r {
			for seq := run[0]; seq <= run[1]; seq++ {
				if !yield(seq) {
					return
				}
			}
		}
	}
}
