package memory

import (
	"time"

	"dms/tenancy"
)

// The embedded server does not report its memory by account. A node estimates it from the writes and streams of each project.

const (
	// IDCost is the approximate heap size of one deduplication ID, in bytes.
	IDCost = 128
	// idsKeptFor covers the usual deduplication window, and half of the interval at which a follower sweeps.
	idsKeptFor = 3 * time.Minute
	// bytesKeptFor is about how long a written message stays in buffers and block caches.
	bytesKeptFor = 5 * time.Second
	// idleStreamCost is the live memory of a stream replica that is not being written to. Its resident memory is about three times that.
	idleStreamCost = 200 << 10
)

// recentWrites estimates the memory that one node's writes take on each replica.
type recentWrites map[tenancy.ProjectID]*projectWrites

type projectWrites struct{ bytes, ids slidingSum }

func (w recentWrites) add(now time.Time, project tenancy.ProjectID, bytes, ids int64) {
	if w[project] == nil {
		w[project] = &projectWrites{slidingSum{span: bytesKeptFor}, slidingSum{span: idsKeptFor}}
	}
	w[project].bytes.add(now, bytes)
	w[project].ids.add(now, ids)
}

// estimate returns the bytes by project, and removes the projects without any.
func (w recentWrites) estimate(now time.Time) map[tenancy.ProjectID]int64 {
	all := make(map[tenancy.ProjectID]int64, len(w))
	for project, p := range w {
		if bytes := p.bytes.sum(now) + IDCost*p.ids.sum(now); bytes > 0 {
			all[project] = bytes
		} else {
			delete(w, project)
		}
	}
	return all
}

// slidingSum adds up the amounts of the last span, in steps of a tenth of it.
type slidingSum struct {
	span  time.Duration
	steps []step // oldest first
}

type step struct {
	began  time.Time
	amount int64
}

func (s *slidingSum) add(now time.Time, amount int64) {
	if n := len(s.steps); n == 0 || now.Sub(s.steps[n-1].began) >= s.span/10 {
		s.steps = append(s.steps, step{began: now})
	}
	s.steps[len(s.steps)-1].amount += amount
}

func (s *slidingSum) sum(now time.Time) (total int64) {
	for len(s.steps) > 0 && now.Sub(s.steps[0].began) > s.span {
		s.steps = s.steps[1:]
	}
	for _, one := range s.steps {
		total += one.amount
	}
	return total
}
