package memory

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// TuneCollector fits the garbage collector of the whole process to the budget, until restore is called. GOMEMLIMIT and GOGC
// in the environment take precedence.
func TuneCollector(b Budget) (restore func()) {
	previous := debug.SetMemoryLimit(-1)
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(b.runtimeLimit())
	}
	stop := make(chan struct{})
	var running sync.WaitGroup
	if os.Getenv("GOGC") == "" {
		running.Go(func() { followHeap(b, stop) })
	}
	return func() {
		close(stop)
		running.Wait()
		debug.SetMemoryLimit(previous)
	}
}

func followHeap(b Budget, stop <-chan struct{}) {
	percent := b.gcPercent(Live())
	previous := debug.SetGCPercent(percent)
	defer debug.SetGCPercent(previous)
	for tick := time.Tick(time.Second); ; {
		select {
		case <-stop:
			return
		case <-tick:
		}
		if next := b.gcPercent(Live()); next != percent { // setting it stops the world
			percent = next
			debug.SetGCPercent(percent)
		}
	}
}

// Live returns the bytes of the heap objects that survived the last collection, and of goroutine stacks.
func Live() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
}
