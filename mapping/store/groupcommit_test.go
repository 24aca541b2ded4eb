package store

import (
	"slices"
	"testing"
	"time"
)

// simulateBatches runs 1,000 replicated writes of 2 ms. next returns the arrivals that follow the response to a request. The result
// is the mean batch size, and the number of batches that waited.
func simulateBatches(arrivals []time.Duration, next func(answered time.Duration, index int) []time.Duration) (size float64, waits int) {
	const batches, write = 1000, 2 * time.Millisecond
	var g groupCommit
	var now time.Duration
	at := time.Unix(0, 0).Add
	present := func() int {
		n, _ := slices.BinarySearch(arrivals, now+1)
		return n
	}
	for range batches {
		now = max(now, arrivals[0])
		if expected, wait := g.plan(present(), at(now)); wait > 0 {
			waits++
			if now += wait; expected <= len(arrivals) {
				now = min(now, arrivals[expected-1])
			}
			g.recordWait(present())
		}
		n, started := present(), now
		arrivals, now = arrivals[n:], now+write
		g.recordBatch(n, present(), at(started), at(now))
		for i := range n {
			arrivals = append(arrivals, next(now, i)...)
		}
		slices.Sort(arrivals)
		size += float64(n) / batches
	}
	return size, waits
}

func spaced(n int, gap time.Duration) (all []time.Duration) {
	for i := range n {
		all = append(all, time.Duration(i)*gap)
	}
	return all
}

func TestGroupCommitWaitsOnlyWhenWorthwhile(t *testing.T) {
	const us = time.Microsecond
	sendsAgainAfter := func(pause time.Duration) func(time.Duration, int) []time.Duration {
		return func(answered time.Duration, i int) []time.Duration {
			return []time.Duration{answered + pause + time.Duration(i)*20*us}
		}
	}
	fixedRate := func(time.Duration, int) []time.Duration { return nil }
	for name, c := range map[string]struct {
		arrivals []time.Duration
		next     func(time.Duration, int) []time.Duration
		minSize  float64
		maxWaits int
	}{
		"a lone sender":              {spaced(1, us), sendsAgainAfter(100 * us), 0.99, 0},
		"three senders":              {spaced(3, us), sendsAgainAfter(100 * us), 1, 0},
		"twenty senders":             {spaced(20, us), sendsAgainAfter(100 * us), 19.5, 1000},
		"a fixed rate of 500 per s":  {spaced(5000, 2000*us), fixedRate, 0.99, 0},
		"a fixed rate of 5000 per s": {spaced(50000, 200*us), fixedRate, 9.9, 100},
	} {
		if size, waits := simulateBatches(c.arrivals, c.next); size < c.minSize || waits > c.maxWaits {
			t.Errorf("%s: batches of %.1f, and %d of 1,000 waited; want at least %.1f and at most %d", name, size, waits, c.minSize, c.maxWaits)
		}
	}
}

func TestGroupCommitLimitsTheWait(t *testing.T) {
	var g groupCommit
	started := time.Unix(0, 0)
	ended := started.Add(time.Second)
	g.recordBatch(10, 5, started, ended)
	if expected, wait := g.plan(5, ended); expected != 15 || wait != maxGroupWait {
		t.Errorf("after a slow write, the batch waits %v for %d requests", wait, expected)
	}
	if _, wait := g.plan(5, ended); wait != 0 {
		t.Errorf("after a failed or full batch, the next one waits %v", wait)
	}
	g.recordBatch(10, 5, started, ended)
	if _, wait := g.plan(1, ended.Add(maxGroupWait)); wait != 0 {
		t.Errorf("a send to an idle queue waits %v", wait)
	}
}
