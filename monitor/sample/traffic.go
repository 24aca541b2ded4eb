package sample

import (
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
)

// Counts are a node's counters for a queue or a group since it started.
type Counts struct {
	Requests  uint64 `json:"r,omitempty"` // for queues: to send, consume and acknowledge
	Bytes     uint64 `json:"b,omitempty"` // for queues: sent
	Delivered uint64 `json:"d,omitempty"` // this and the following are for groups
	Settled   uint64 `json:"s,omitempty"`
	Failed    uint64 `json:"f,omitempty"`
	Polls     uint64 `json:"w,omitempty"`
}

func (c Counts) plus(o Counts) Counts {
	return Counts{c.Requests + o.Requests, c.Bytes + o.Bytes, c.Delivered + o.Delivered, c.Settled + o.Settled, c.Failed + o.Failed, c.Polls + o.Polls}
}

// since returns the increase after o. If a counter is smaller than in o, the node has restarted.
func (c Counts) since(o Counts) Counts {
	d := func(now, before uint64) uint64 {
		if now < before {
			return now
		}
		return now - before
	}
	return Counts{
		d(c.Requests, o.Requests), d(c.Bytes, o.Bytes), d(c.Delivered, o.Delivered),
		d(c.Settled, o.Settled), d(c.Failed, o.Failed), d(c.Polls, o.Polls),
	}
}

type SeriesKey struct {
	Project tenancy.ProjectID `json:"p"`
	Queue   domain.QueueID    `json:"q"`
	Group   domain.GroupID    `json:"g,omitempty"`
}

// Counted are the counts of one series.
type Counted struct {
	SeriesKey
	Counts
	// Before are the counts in the node's last response, to any requester.
	Before Counts `json:"before,omitzero"`
}

const forgetAfter = time.Hour // without traffic

// Traffic counts the messages and requests of one node. It is safe for concurrent use. The zero value can be used.
type Traffic struct {
	mu     sync.RWMutex
	places map[SeriesKey]*counter
}

type counter struct {
	mu           sync.Mutex
	counts, told Counts
	used         time.Time
}

func (t *Traffic) Add(p SeriesKey, c Counts, now time.Time) {
	t.mu.RLock()
	at := t.places[p]
	t.mu.RUnlock()
	if at == nil {
		t.mu.Lock()
		if t.places == nil {
			t.places = make(map[SeriesKey]*counter)
		}
		if at = t.places[p]; at == nil {
			at = &counter{}
			t.places[p] = at
		}
		t.mu.Unlock()
	}
	at.mu.Lock()
	at.counts, at.used = at.counts.plus(c), now
	at.mu.Unlock()
}

// Counted returns all counts. It evicts series without traffic for an hour.
func (t *Traffic) Counted(now time.Time) []Counted {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]Counted, 0, len(t.places))
	for p, c := range t.places {
		c.mu.Lock()
		counts, told, idle := c.counts, c.told, now.Sub(c.used)
		c.told = counts
		c.mu.Unlock()
		if idle > forgetAfter {
			delete(t.places, p)
			continue
		}
		all = append(all, Counted{p, counts, told})
	}
	return all
}

// Meters add up the counts of several nodes.
type Meters struct {
	nodes map[string]map[SeriesKey]Counts // the last counts of each run of a node
}

// Advance returns the increase since the last call. runs has the counts of each run of a node. Of a new run, the previous monitoring leader
// has already added the counts up to Counted.Before.
func (m *Meters) Advance(runs map[string][]Counted) map[SeriesKey]Counts {
	added := make(map[SeriesKey]Counts)
	if m.nodes == nil {
		m.nodes = make(map[string]map[SeriesKey]Counts)
	}
	for run, counted := range runs {
		before, seen := m.nodes[run]
		now := make(map[SeriesKey]Counts, len(counted))
		for _, c := range counted {
			now[c.SeriesKey] = c.Counts
			from := c.Before
			if seen {
				from = before[c.SeriesKey]
			}
			added[c.SeriesKey] = added[c.SeriesKey].plus(c.since(from))
		}
		m.nodes[run] = now
	}
	for run := range m.nodes {
		// A run that is missing may come back, so it is only evicted if there are many.
		if _, ok := runs[run]; !ok && len(m.nodes) > maxRuns {
			delete(m.nodes, run)
		}
	}
	return added
}

const maxRuns = 32

// Unsampled holds the counts that are in no sample yet, by project.
type Unsampled map[tenancy.ProjectID]map[SeriesKey]Counts

func (u Unsampled) Add(passed map[SeriesKey]Counts) {
	for p, c := range passed {
		if c == (Counts{}) {
			continue
		}
		if u[p.Project] == nil {
			u[p.Project] = make(map[SeriesKey]Counts)
		}
		u[p.Project][p] = u[p.Project][p].plus(c)
	}
}
