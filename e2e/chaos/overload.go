package chaos

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"dms/e2e/workload"
)

const (
	warmFor    = 2 * time.Second // at least, and until all producers have connected
	rampFor    = 4 * time.Second // with each number of producers
	rampFrom   = 16              // producers without a pause
	rampTo     = 1024
	worthwhile = 1.05 // more producers are worth it when they get so much more

	surgeFor     = 15 * time.Second
	surgeMore    = 5  // times as many producers as at the peak
	leastGoodput = .8 // of the peak
	mostMemory   = 2  // times as much as at the peak

	nodeThreads = 8 // the least GOMAXPROCS of a node, see cmd/dms/processors_linux.go

	calmWithin = 10 * time.Second // after the surge
	calmProbes = 15
	calmTimes  = 2 // the median before the surge; the machine alone makes it differ by half
)

// overload finds how many producers get the most stored, lets five times as many loose,
// and compares that with what the former get before and after.
func overload(ctx context.Context, f *field) error {
	// Clients and nodes share the processors, and collecting what clients leave behind
	// takes a third of what those cost.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	// The kernel shares the processors by threads. Clients with fewer than a node has would
	// wait for them here, and the overload would not reach the nodes.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(max(nodeThreads, runtime.GOMAXPROCS(0))))
	before := median(f.world.Probe(ctx, "before", func(took []time.Duration) bool { return len(took) == calmProbes }))
	producers, peak := f.peak(ctx)
	memory := f.memory()
	over := f.world.Surge(ctx, "over", surgeMore*producers, warmFor, surgeFor)
	most := f.memory()
	after := f.world.Surge(ctx, "after", producers, warmFor, surgeFor)
	ratio := 2 * over.Goodput() / (peak.Goodput() + after.Goodput()) // the disk changes its pace, too
	f.note("%d producers got %.0f messages/s stored before and %.0f after (%.0f sends/s, %.0f refused, 99%% within %.1fs), five times as many %.0f between (%.2f; %.0f sends/s, %.0f refused, 99%% within %.1fs)",
		producers, peak.Goodput(), after.Goodput(), peak.Offered(), float64(peak.Refused)/peak.For.Seconds(), percentile(peak.Took, 99).Seconds(),
		over.Goodput(), ratio, over.Offered(), float64(over.Refused)/over.For.Seconds(), percentile(over.Took, 99).Seconds())
	f.note("memory of the largest node %d MiB at the peak, %d MiB after", memory>>20, most>>20)
	if ratio < leastGoodput {
		f.reportSlow("goodput at five times the peak's load is %.2f of the peak, want %.2f", ratio, leastGoodput)
	}
	if most > mostMemory*memory {
		f.complain("a node has %d MiB at five times the peak's load, and %d MiB at the peak", most>>20, memory>>20)
	}
	if len(over.Others) > 0 {
		f.complain("sends were neither stored nor refused, by status: %v", over.Others)
	}
	if err := f.whole(ctx); err != nil {
		return err
	}
	f.calm(ctx, before)
	return nil
}

// peak is the most that was stored, and the fewest producers that got nearly as much.
func (f *field) peak(ctx context.Context) (producers int, peak workload.Surge) {
	var all []workload.Surge
	for n := rampFrom; n <= rampTo; n *= 2 {
		got := f.world.Surge(ctx, fmt.Sprintf("peak%d", n), n, warmFor, rampFor)
		all = append(all, got)
		if len(all) == 1 || got.Goodput() > peak.Goodput() {
			peak = got
		}
	}
	enough := slices.IndexFunc(all, func(s workload.Surge) bool { return s.Goodput()*worthwhile >= peak.Goodput() })
	return rampFrom << enough, peak
}

// calm waits until a send takes what it took before a surge.
func (f *field) calm(ctx context.Context, before time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, 6*calmWithin)
	defer cancel()
	begin := time.Now()
	var last time.Duration
	f.world.Probe(ctx, "calm", func(took []time.Duration) bool {
		if len(took) < calmProbes {
			return false
		}
		last = median(took[len(took)-calmProbes:])
		return last <= calmTimes*before
	})
	f.note("a send took %v before (median), and %v again %.1fs after", before.Round(time.Millisecond), last.Round(time.Millisecond), time.Since(begin).Seconds())
	if time.Since(begin) > calmWithin {
		f.reportSlow("a send takes %v %.1fs after the surge, and took %v before", last, time.Since(begin).Seconds(), before)
	}
}

func median(all []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(all))
	return percentile(sorted, 50)
}

// memory is the resident memory of the largest node.
func (f *field) memory() int64 {
	var all []int64
	for _, n := range f.cluster.nodes {
		if p := n.process(); p != nil {
			all = append(all, resident(p.Pid()))
		}
	}
	if len(all) == 0 {
		return 0
	}
	return slices.Max(all)
}

// resident is the resident memory of a process; 0 if it is gone.
func resident(pid int) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	fields := bytes.Fields(text)
	if len(fields) < 2 {
		return 0
	}
	pages, err := strconv.ParseInt(string(fields[1]), 10, 64)
	if err != nil {
		return 0
	}
	return pages * int64(os.Getpagesize())
}
