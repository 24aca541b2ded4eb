package main

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// ledger records which messages of a queue a group has received, and when each tenth of them was complete.
type ledger struct {
	mu       sync.Mutex
	seen     []uint64 // one bit for each sequence
	first    int      // sequence
	total    int
	received int
	repeated int
	last     time.Time // of the latest new message
	tenths   []time.Time
}

func newLedger(first, total int) *ledger {
	return &ledger{seen: make([]uint64, total/64+1), first: first, total: total, last: time.Now(), tenths: []time.Time{time.Now()}}
}

// add records deliveries, and reports whether all messages have arrived.
func (l *ledger) add(sequences []int) (complete bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, seq := range sequences {
		i := seq - l.first
		switch {
		case i < 0 || i >= l.total:
			return false, fmt.Errorf("received sequence %d, but the queue holds %d messages from %d", seq, l.total, l.first)
		case l.seen[i/64]&(1<<(i%64)) != 0:
			l.repeated++
			continue
		}
		l.seen[i/64] |= 1 << (i % 64)
		l.received, l.last = l.received+1, time.Now()
		for l.received*10 >= len(l.tenths)*l.total {
			l.tenths = append(l.tenths, l.last)
		}
	}
	if time.Since(l.last) > patience {
		return false, fmt.Errorf("%d of %d messages never arrived", l.total-l.received, l.total)
	}
	return l.received == l.total, nil
}

func (l *ledger) String() string {
	var rates []int
	for i, end := range l.tenths[1:] {
		rates = append(rates, int(rate(l.total/10, end.Sub(l.tenths[i]))))
	}
	return fmt.Sprintf("all %d arrived, %d of them again; each tenth at %v a second, the slowest at %.2f of the fastest",
		l.received, l.repeated, rates, float64(slices.Min(rates))/float64(max(slices.Max(rates), 1)))
}
