package engine

import (
	"strings"
	"sync"
	"time"
)

// streamGroupPrefix begins the name of a stream's group. Source: nats-server v2.15.4, server/jetstream_cluster.go, groupNameForStream.
const streamGroupPrefix = "S-"

type streamName struct{ account, stream string }

// streamNames caches each group's stream, because nats-server's list of all replicas waits for every fsync in progress.
type streamNames struct {
	list func() ([]replica, error)

	mu      sync.Mutex
	byGroup map[string]streamName
	loading bool
	loaded  time.Time
	took    time.Duration
}

// find lists the replicas again for a new group, but spends at most a thirtieth of the time on that, or half if urgent.
func (s *streamNames) find(group string, urgent bool) (streamName, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pause := max(30*s.took, time.Second)
	if urgent {
		pause = s.took
	}
	name, ok := s.byGroup[group]
	if ok || !strings.HasPrefix(group, streamGroupPrefix) || s.loading || time.Since(s.loaded) < pause {
		return name, ok
	}
	s.loading = true
	s.mu.Unlock()
	began := time.Now()
	all, _ := s.list() // a server whose storage has failed has no replicas
	s.mu.Lock()
	s.byGroup, s.loading, s.loaded, s.took = make(map[string]streamName, len(all)), false, time.Now(), time.Since(began)
	for _, r := range all {
		s.byGroup[r.RaftGroup] = streamName{r.name, r.Name}
	}
	name, ok = s.byGroup[group]
	return name, ok
}
