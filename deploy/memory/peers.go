package memory

import (
	"time"

	"dms/tenancy"
)

const (
	// reportValidFor is three of the intervals at which nodes poll each other.
	reportValidFor = 15 * time.Second
	// longestThrottle exceeds every deduplication window. Pressure that outlasts it is not caused by senders, and must not
	// keep the whole cluster from accepting messages.
	longestThrottle = 6 * time.Minute
)

// Report is the memory state that a node shares with its peers. A send costs memory on every replica, whichever node accepts it.
type Report struct {
	// All asks to throttle every project.
	All bool `json:"memory_pressure,omitempty"`
	// Throttled asks to throttle these projects.
	Throttled []tenancy.ProjectID `json:"memory_throttled,omitempty"`
	// Writes has the estimated bytes that the largest projects' writes through the node take on each replica.
	Writes map[tenancy.ProjectID]int64 `json:"memory_writes,omitempty"`
}

// everyone stands for all projects in a peer's requests.
const everyone tenancy.ProjectID = ""

// peer is the latest report of another node.
type peer struct {
	heard  time.Time
	since  map[tenancy.ProjectID]time.Time // when it began to ask that each project be throttled
	writes map[tenancy.ProjectID]int64
}

// followedBy returns the state after the peer's next report.
func (p peer) followedBy(r Report, now time.Time) peer {
	next := peer{heard: now, since: make(map[tenancy.ProjectID]time.Time), writes: r.Writes}
	asked := r.Throttled
	if r.All {
		asked = append([]tenancy.ProjectID{everyone}, asked...)
	}
	for _, project := range asked {
		if next.since[project] = p.since[project]; next.since[project].IsZero() {
			next.since[project] = now
		}
	}
	return next
}
