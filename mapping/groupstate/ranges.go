package groupstate

import (
	"iter"
	"slices"
	"sort"
)

// Run is a range of message sequence numbers: {first, last}, both inclusive.
type Run [2]uint64

// SeqRanges is a set of message sequence numbers, stored as sorted ranges that neither overlap nor touch.
type SeqRanges []Run

// RangesOf returns the set of the sequences. It is fastest if they are in order.
func RangesOf(seqs []uint64) (r SeqRanges) {
	for _, seq := range seqs {
		r.Add(seq, seq)
	}
	return r
}

// after returns the index of the first range that ends at or after seq, or len(r) if there is none.
func (r SeqRanges) after(seq uint64) int {
	return sort.Search(len(r), func(i int) bool { return r[i][1] >= seq })
}

func (r SeqRanges) Has(seq uint64) bool {
	i := r.after(seq)
	return i < len(r) && r[i][0] <= seq
}

// Add adds the sequences in [from, to] to the set.
func (r *SeqRanges) Add(from, to uint64) {
	if from > to {
		return
	}
	all := *r
	i := all.after(max(from, 1) - 1) // also merge a range that ends at from-1
	j := i
	for ; j < len(all) && all[j][0] <= to+1; j++ {
		from, to = min(from, all[j][0]), max(to, all[j][1])
	}
	*r = slices.Replace(all, i, j, Run{from, to})
}

// remove removes a range, and returns how many of its sequences were in the set.
func (r *SeqRanges) remove(gone Run) (n uint64) {
	all := *r
	i := all.after(gone[0])
	j := i
	for ; j < len(all) && all[j][0] <= gone[1]; j++ {
		n += min(all[j][1], gone[1]) - max(all[j][0], gone[0]) + 1
	}
	if n == 0 {
		return 0
	}
	left := make([]Run, 0, 2)
	if all[i][0] < gone[0] {
		left = append(left, Run{all[i][0], gone[0] - 1})
	}
	if all[j-1][1] > gone[1] {
		left = append(left, Run{gone[1] + 1, all[j-1][1]})
	}
	if i == 0 && len(left) == 0 {
		*r = all[j:] // avoids copying the remaining ranges
	} else {
		*r = slices.Replace(all, i, j, left...)
	}
	return n
}

// Count returns the number of sequences in the set that are at least first.
func (r SeqRanges) Count(first uint64) (n uint64) {
	for _, run := range r[r.after(first):] {
		n += run[1] - max(run[0], first) + 1
	}
	return n
}

// Settled returns the settled sequences: the range from 1 to the floor, and at most limit later ranges.
func (s *State) Settled(limit int) SeqRanges {
	var all SeqRanges
	all.Add(1, s.floor)
	return append(all, s.settled[:min(limit, len(s.settled))]...)
}

func (r SeqRanges) Intersect(other SeqRanges) (both SeqRanges) {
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

func (r SeqRanges) Union(other SeqRanges) (all SeqRanges) {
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
func (r SeqRanges) Within(first, last uint64) SeqRanges { return r.Intersect(SeqRanges{{first, last}}) }

// Gaps returns the sequences from first to last, inclusive, that are not in r. The argument first must be positive.
func (r SeqRanges) Gaps(first, last uint64) (gaps SeqRanges) {
	for _, run := range r.Within(first, last) {
		gaps.Add(first, run[0]-1)
		first = run[1] + 1
	}
	gaps.Add(first, last)
	return gaps
}

// All yields the sequences in order.
func (r SeqRanges) All() iter.Seq[uint64] {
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
