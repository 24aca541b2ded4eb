package coordinator

import (
	"maps"
	"slices"
	"sync"
	"time"

	"dms/tenancy"
)

// refusalLife is how long a node remembers that a project has refused another's messages.
const refusalLife = 15 * time.Minute

// refusals lets a project find its subscriptions to the topics of others even if its queues no longer exist.
type refusals struct {
	mu     sync.Mutex
	latest map[tenancy.ProjectID]map[tenancy.ProjectID]time.Time // by the subscriber, then by the topic's project
}

func (r *refusals) note(subscriber, publisher tenancy.ProjectID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.latest == nil {
		r.latest = make(map[tenancy.ProjectID]map[tenancy.ProjectID]time.Time)
	}
	if r.latest[subscriber] == nil {
		r.latest[subscriber] = make(map[tenancy.ProjectID]time.Time)
	}
	r.latest[subscriber][publisher] = time.Now()
}

// RefusedPublishers returns the projects whose messages a project has recently refused, on subscriptions that it has created itself.
func (n *Node) RefusedPublishers(subscriber tenancy.ProjectID) []tenancy.ProjectID {
	r := &n.refusals
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.latest[subscriber], func(_ tenancy.ProjectID, at time.Time) bool { return time.Since(at) > refusalLife })
	return slices.Collect(maps.Keys(r.latest[subscriber]))
}
