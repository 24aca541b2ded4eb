package groupstate

import (
	"container/list"
	"slices"
)

// keyRing holds the never-delivered messages of a non-FIFO group. Group keys are served round-robin, one message at a
// time, and a new key joins at the back. Messages without a key are treated as one key.
type keyRing struct {
	order list.List // one *ringKey per group key, in the order in which the keys are served
	byKey map[uint64]*ringKey
}

type ringKey struct {
	seqs    sortedSeqs // sequence numbers of the key's never-delivered messages; never empty
	element *list.Element
}

func (r *keyRing) add(m *message) {
	k := r.byKey[m.key]
	if k == nil {
		k = &ringKey{}
		k.element, r.byKey[m.key] = r.order.PushBack(k), k
	}
	k.seqs.add(m.seq)
}

func (r *keyRing) remove(m *message) {
	k := r.byKey[m.key]
	if k.seqs.remove(m.seq); len(k.seqs) == 0 {
		r.order.Remove(k.element)
		delete(r.byKey, m.key)
	}
}

func (r *keyRing) moveToBack(key uint64) { r.order.MoveToBack(r.byKey[key].element) }

// fill appends one sequence from each key in turn, until seqs has limit elements. It does not modify the ring.
func (r *keyRing) fill(seqs []uint64, limit int) []uint64 {
	for round, found := 0, true; found; round++ {
		found = false
		for e := r.order.Front(); e != nil && len(seqs) < limit; e = e.Next() {
			if k := e.Value.(*ringKey); round < len(k.seqs) {
				seqs, found = append(seqs, k.seqs[round]), true
			}
		}
	}
	return seqs
}

// sortedSeqs is an ascending set. Adding a new highest sequence and removing the lowest take constant time.
type sortedSeqs []uint64

func (s *sortedSeqs) add(seq uint64) {
	if n := len(*s); n == 0 || (*s)[n-1] < seq {
		*s = append(*s, seq)
	} else if i, found := slices.BinarySearch(*s, seq); !found {
		*s = slices.Insert(*s, i, seq)
	}
}

func (s *sortedSeqs) remove(seq uint64) {
	if len(*s) > 0 && (*s)[0] == seq {
		*s = (*s)[1:]
	} else if i, found := slices.BinarySearch(*s, seq); found {
		*s = slices.Delete(*s, i, i+1)
	}
}
