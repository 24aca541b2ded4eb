package line

import (
	"slices"
	"sort"
)

// Run is a range of sequences, both ends included.
type Run [2]uint64

// Runs are ranges in order, with gaps between them.
type Runs []Run

// after is the index of the first run that ends at the sequence or later.
func (r Runs) after(seq uint64) int {
	return sort.Search(len(r), func(i int) bool { return r[i][1] >= seq })
}

// Has reports whether the sequence is in one of them.
func (r Runs) Has(seq uint64) bool {
	i := r.after(seq)
	return i < len(r) && r[i][0] <= seq
}

// Add adds a range.
func (r *Runs) Add(from, to uint64) {
	if from > to {
		return
	}
	all := *r
	i := all.after(max(from, 1) - 1) // one that ends just before belongs to it
	j := i
	for ; j < len(all) && all[j][0] <= to+1; j++ {
		from, to = min(from, all[j][0]), max(to, all[j][1])
	}
	*r = slices.Replace(all, i, j, Run{from, to})
}

// remove removes a range, and returns how many of its sequences were in the runs.
func (r *Runs) remove(gone Run) (n uint64) {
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
		*r = all[j:] // without moving the rest
	} else {
		*r = slices.Replace(all, i, j, left...)
	}
	return n
}

// Count is how many sequences from the given one on are in the runs.
func (r Runs) Count(first uint64) (n uint64) {
	for _, run := range r[r.after(first):] {
		n += run[1] - max(run[0], first) + 1
	}
	return n
}
