package memory

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"dms/tenancy/base/tick"
)

// Budget is the resident memory, in bytes, that a node's process may use.
type Budget int64

const (
	minBudget      = 256 << 20
	fallbackBudget = 4 << 30 // where the system reports no size

	// MinStreams is the lowest stream limit that is derived from a budget.
	MinStreams = 2000
	maxStreams = 10_000
	// streamCost covers a stream that is being written to. An idle one needs about 0.6 MB.
	streamCost = 4 << 20
	// streamStep makes machines whose sizes differ slightly agree on the limit.
	streamStep = 500
)

// BudgetFor returns the configured budget or, if that is 0, the one that the system allows.
func BudgetFor(configured int64) Budget {
	if configured > 0 {
		return Budget(configured)
	}
	return derive(systemLimits())
}

// derive takes the cgroup's limit and the machine's size; 0 is unknown.
func derive(cgroup, machine int64) Budget {
	switch {
	case cgroup > 0 && cgroup < machine:
		return Budget(max(cgroup, minBudget))
	case machine > 0:
		return Budget(max(machine/4*3, minBudget))
	}
	return fallbackBudget
}

// Streams returns how many replicated streams each of the embedded servers in the process may hold.
func (b Budget) Streams(members int) int {
	return min(max(int(b/streamCost)/members/streamStep*streamStep, MinStreams), maxStreams)
}

// CatchUpWindow returns how many bytes a server may have in flight to replicas that are catching up.
func (b Budget) CatchUpWindow() int64 { return min(int64(b)/64, 64<<20) }

// runtimeLimit leaves room for the executable's pages and for allocations during a collection.
func (b Budget) runtimeLimit() int64 { return int64(b - max(b*15/100, 64<<20)) }

// pressureMarks returns the live bytes above which pressure begins, and below which it ends. With less than a third of
// its limit free, the collector would run almost continuously.
func (b Budget) pressureMarks() (begin, end int64) {
	return b.runtimeLimit() * 65 / 100, b.runtimeLimit() * 60 / 100
}

// criticalMarks is pressureMarks for the level at which throttling single projects has failed.
func (b Budget) criticalMarks() (begin, end int64) {
	return b.runtimeLimit() * 82 / 100, b.runtimeLimit() * 77 / 100
}

// gcPercent lets a small heap grow more than Go's default does, within a limit, because several nodes may share a machine.
func (b Budget) gcPercent(live int64) int {
	room := min(int64(b)/2, 512<<20)
	return int(min(max(100*room/max(live, 1), 100), 400))
}

// TuneCollector fits the process's garbage collector to the budget until restore is called. GOMEMLIMIT and GOGC take precedence.
func TuneCollector(b Budget) (restore func()) {
	previous := debug.SetMemoryLimit(-1)
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(b.runtimeLimit())
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	if os.Getenv("GOGC") == "" {
		running.Go(func() { followHeap(ctx, b) })
	}
	return func() {
		stop()
		running.Wait()
		debug.SetMemoryLimit(previous)
	}
}

func followHeap(ctx context.Context, b Budget) {
	percent := b.gcPercent(Live())
	previous := debug.SetGCPercent(percent)
	defer debug.SetGCPercent(previous)
	for range tick.Every(ctx, time.Second) {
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

const (
	checkEvery = 500 * time.Millisecond
	// confirmations is how many collections free an unused nats-server block cache: one pools the buffer, and two empty the pool.
	confirmations = 3
)

// Guard reports whether the live memory of the process is close to the budget.
type Guard struct {
	budget   Budget
	log      *slog.Logger
	live     func() int64
	collect  func()
	pressure atomic.Bool
	critical atomic.Bool
}

func NewGuard(b Budget, log *slog.Logger) *Guard {
	return &Guard{budget: b, log: log, live: Live, collect: runtime.GC}
}

// Budget returns the guarded budget.
func (g *Guard) Budget() Budget { return g.budget }

// UnderPressure returns the result of the last check.
func (g *Guard) UnderPressure() bool { return g.pressure.Load() }

// Critical reports whether the last check found the memory almost exhausted.
func (g *Guard) Critical() bool { return g.critical.Load() }

// Run checks the memory until the context ends. Its collections take at most a fifth of the time.
func (g *Guard) Run(ctx context.Context) {
	for {
		began := time.Now()
		g.check()
		if !tick.Sleep(ctx, max(checkEvery, 4*time.Since(began))) {
			return
		}
	}
}

func (g *Guard) check() {
	mark, end := g.budget.pressureMarks()
	collections := confirmations
	if g.UnderPressure() { // without senders, nothing else may trigger a collection for minutes
		mark, collections = end, 1
	}
	for ; collections > 0 && g.live() > mark; collections-- {
		g.collect()
	}
	live := g.live()
	critical, end := g.budget.criticalMarks()
	if g.Critical() {
		critical = end
	}
	g.critical.Store(live > critical)
	switch pressure := live > mark; {
	case g.pressure.Swap(pressure) == pressure:
	case pressure:
		g.log.Warn("memory use is close to the budget; dropping caches", "live", live, "budget", int64(g.budget))
	default:
		g.log.Info("memory pressure has ended", "live", live)
	}
}
