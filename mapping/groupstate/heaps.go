package groupstate

import (
	"cmp"
	"container/heap"
	"slices"
)

// messageHeap is a min-heap by rank and then by sequence. Each message stores its index, so any of them can be removed.
type messageHeap []*message

func (h *messageHeap) add(m *message)    { heap.Push(h, m) }
func (h *messageHeap) remove(m *message) { heap.Remove(h, int(m.index)) }

// ascending yields the messages in order without modifying the heap. It is efficient only for the first few.
func (h messageHeap) ascending(yield func(*message) bool) {
	if len(h) == 0 {
		return
	}
	for candidates := make([]int, 1, 16); len(candidates) > 0; {
		best := 0
		for i, c := range candidates {
			if h.Less(c, candidates[best]) {
				best = i
			}
		}
		at := candidates[best]
		if !yield(h[at]) {
			return
		}
		candidates = slices.Delete(candidates, best, best+1)
		for child := 2*at + 1; child < min(2*at+3, len(h)); child++ {
			candidates = append(candidates, child)
		}
	}
}

func (h messageHeap) Len() int { return len(h) }

func (h messageHeap) Less(i, j int) bool {
	return h[i].rank < h[j].rank || h[i].rank == h[j].rank && h[i].seq < h[j].seq
}

func (h messageHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = int32(i), int32(j)
}

func (h *messageHeap) Push(x any) {
	m := x.(*message)
	m.index, *h = int32(len(*h)), append(*h, m)
}

func (h *messageHeap) Pop() any {
	last := len(*h) - 1
	m := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return m
}

// timer is a time at which Tick has work: a batch times out or can be dropped, or a pause ends.
type timer struct {
	at      int64
	batchID uint64 // ID of the delivered batch to check when the timer fires; 0 for the end of a pause
	batch   bool
}

type timerHeap []timer

func (t timer) compare(o timer) int { return cmp.Compare(t.at, o.at) }

func (h *timerHeap) push(t timer) {
	*h = append(*h, t)
	for a, i := *h, len(*h)-1; a[i].at < a[(i-1)/2].at; i = (i - 1) / 2 { // the root is its own parent
		a[i], a[(i-1)/2] = a[(i-1)/2], a[i]
	}
}

func (h *timerHeap) pop() timer {
	a, top, last := *h, (*h)[0], len(*h)-1
	a[0], *h = a[last], a[:last]
	for i, child := 0, 1; child < last; i, child = child, 2*child+1 {
		if child+1 < last && a[child+1].at < a[child].at {
			child++
		}
		if a[i].at <= a[child].at {
			break
		}
		a[i], a[child] = a[child], a[i]
	}
	return top
}
