package memory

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

// gcPercent lets a small heap grow further between collections than Go's default does. The extra room is limited, because
// several nodes may share a machine.
func (b Budget) gcPercent(live int64) int {
	room := min(int64(b)/2, 512<<20)
	return int(min(max(100*room/max(live, 1), 100), 400))
}
