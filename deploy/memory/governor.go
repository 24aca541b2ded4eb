package memory

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dms/tenancy"
)

const (
	// GovernEvery is how often Step must be called.
	GovernEvery = 250 * time.Millisecond
	// dropFor is how long a node waits for dropped caches to end the pressure before it throttles.
	dropFor = 3 * time.Second
	// leastShare is the part of the budget that a project must hold to be a possible cause of pressure.
	leastShare = 64
	// maxReported limits the projects whose writes a report lists.
	maxReported = 64
	replicas    = 3
)

// Governor decides which projects a node throttles. Under pressure the node first drops its caches, and then throttles the projects that
// hold the most. It throttles all projects only if the memory is almost exhausted, or if no project explains the pressure.
type Governor struct {
	budget  Budget
	ledger  *tenancy.MemoryLedger
	log     *slog.Logger
	members int // embedded servers in this process
	all     atomic.Bool

	mu           sync.Mutex
	pressedSince time.Time // zero without pressure
	own          Report
	throttled    []tenancy.ProjectID // for the sake of any node
	peers        map[string]peer
	writes       recentWrites
	streams      map[tenancy.ProjectID]int
	charged      map[tenancy.ProjectID]int64 // as tenancy.MemoryStorage
}

// NewGovernor returns the governor of a node whose process has the given number of embedded servers.
func NewGovernor(b Budget, ledger *tenancy.MemoryLedger, members int, log *slog.Logger) *Governor {
	return &Governor{budget: b, ledger: ledger, log: log, members: members, peers: make(map[string]peer), writes: make(recentWrites)}
}

// ThrottlesAll reports whether the sends of all projects have to wait, for the sake of this node or another.
func (g *Governor) ThrottlesAll() bool { return g.all.Load() }

// Throttled returns the single projects whose sends have to wait, for the sake of this node or another.
func (g *Governor) Throttled() []tenancy.ProjectID {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.throttled
}

// Report returns the report for the other nodes.
func (g *Governor) Report() Report {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.own
}

func (g *Governor) OnReport(node string, r Report) { g.hear(time.Now(), node, r) }

func (g *Governor) hear(now time.Time, node string, r Report) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.peers[node] = g.peers[node].followedBy(r, now)
}

// SetStreams takes the number of stream replicas that each project has in this process.
func (g *Governor) SetStreams(counts map[tenancy.ProjectID]int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.streams = counts
}

// Step updates the ledger with the state of the node's memory.
func (g *Governor) Step(now time.Time, pressure, critical bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ledger.SetPressure(pressure)
	g.chargeStorage(now)
	g.decide(now, pressure, critical)
	all, throttled := g.own.All, slices.Clone(g.own.Throttled)
	for _, p := range g.peers {
		for project, since := range p.since {
			switch {
			case now.Sub(p.heard) >= reportValidFor || now.Sub(since) >= longestThrottle:
			case project == everyone:
				all = true
			default:
				throttled = append(throttled, project)
			}
		}
	}
	slices.Sort(throttled)
	g.throttled = slices.Compact(throttled)
	g.ledger.SetThrottled(g.throttled)
	g.all.Store(all)
}

// chargeStorage charges each project for what the embedded servers of this process hold for it.
func (g *Governor) chargeStorage(now time.Time) {
	g.ledger.TakeWrites(func(project tenancy.ProjectID, bytes, ids int64) { g.writes.add(now, project, bytes, ids) })
	held := g.writes.estimate(now)
	g.own.Writes = largest(held, maxReported)
	nodes := 1
	for _, p := range g.peers {
		if now.Sub(p.heard) < reportValidFor {
			nodes++
			for project, bytes := range p.writes {
				held[project] += bytes
			}
		}
	}
	for project := range held {
		held[project] = held[project] * int64(g.members) * replicas / int64(max(nodes, replicas))
	}
	for project, streams := range g.streams {
		held[project] += int64(streams) * idleStreamCost
	}
	for project, bytes := range g.charged {
		if held[project] == 0 {
			g.ledger.Account(project).Add(tenancy.MemoryStorage, -bytes)
		}
	}
	for project, bytes := range held {
		if bytes != 0 {
			g.ledger.Account(project).Add(tenancy.MemoryStorage, bytes-g.charged[project])
		}
	}
	g.charged = held
}

// largest returns a new map with at most n entries.
func largest(bytes map[tenancy.ProjectID]int64, n int) map[tenancy.ProjectID]int64 {
	projects := slices.SortedFunc(maps.Keys(bytes), func(a, b tenancy.ProjectID) int { return cmp.Compare(bytes[b], bytes[a]) })
	top := make(map[tenancy.ProjectID]int64)
	for _, project := range projects[:min(n, len(projects))] {
		top[project] = bytes[project]
	}
	return top
}

// decide sets whom this node throttles for its own sake.
func (g *Governor) decide(now time.Time, pressure, critical bool) {
	if !pressure {
		g.pressedSince, g.own.All, g.own.Throttled = time.Time{}, false, nil
		return
	}
	if g.pressedSince.IsZero() {
		g.pressedSince = now
	}
	if now.Sub(g.pressedSince) < dropFor && !critical && !g.own.All && g.own.Throttled == nil {
		return
	}
	// An estimate may fall before the memory is free, so the previous projects stay throttled until others hold enough.
	if holders := g.largestHolders(); holders != nil {
		if slices.ContainsFunc(holders, func(p tenancy.ProjectID) bool { return !slices.Contains(g.own.Throttled, p) }) {
			g.log.Warn("memory use is close to the budget; throttling the sends of the projects that hold the most", "projects", holders)
		}
		g.own.Throttled = holders
	}
	all := critical || g.own.Throttled == nil
	if all && !g.own.All {
		g.log.Warn("memory use is close to the budget; throttling the sends of all projects", "critical", critical)
	}
	g.own.All = all
}

// largestHolders returns the projects that hold at least half as much as the largest, and a noticeable part of the budget.
func (g *Governor) largestHolders() (projects []tenancy.ProjectID) {
	held := make(map[tenancy.ProjectID]int64)
	least := int64(g.budget) / leastShare
	for _, c := range g.ledger.Charges() {
		held[c.Project] += c.Bytes
		least = max(least, held[c.Project]/2)
	}
	for project, bytes := range held {
		if bytes >= least {
			projects = append(projects, project)
		}
	}
	slices.Sort(projects)
	return projects
}
