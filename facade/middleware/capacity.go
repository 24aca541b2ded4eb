package middleware

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Capacity is how many requests of each class one node serves concurrently. Further requests get 503 immediately. 0 means the
// default. Each class has its own limit, so that waiting consumers cannot block acknowledgements, which free resources.
type Capacity struct {
	Polls int // consuming; default 8192
	Sends int // default 256
	Acks  int // default 512
	Admin int // everything else; default 128
	// Streams limits event streams, which stay open while a client watches; default 512.
	Streams int
}

func (c Capacity) validate() error {
	if c.Polls < 0 || c.Sends < 0 || c.Acks < 0 || c.Admin < 0 || c.Streams < 0 {
		return fmt.Errorf("capacity %+v: a limit is negative", c)
	}
	return nil
}

// Class is a kind of request that has its own pool of concurrency slots.
type Class uint8

const (
	Admin Class = iota // every request that is in no other class
	Polls
	Sends
	Acks
	Streams
	classCount
)

func (c Class) String() string {
	return [classCount]string{"admin", "polls", "sends", "acks", "streams"}[c]
}

type pools [classCount]*pool

// newPools creates the pools. Limits can set a project's share of long polls and event streams.
func newPools(c Capacity, l Limits) pools {
	all := pools{
		Admin: newPool(cmp.Or(c.Admin, 128)), Polls: newPool(cmp.Or(c.Polls, 8192)),
		Sends: newPool(cmp.Or(c.Sends, 256)), Acks: newPool(cmp.Or(c.Acks, 512)),
		Streams: newPool(cmp.Or(c.Streams, 512)),
	}
	for class, maximum := range map[Class]int{Polls: l.PollsPerProject, Streams: l.StreamsPerProject} {
		if maximum > 0 {
			all[class].share = min(maximum, all[class].size)
		}
	}
	return all
}

// newPool returns a pool of which one project can use three quarters, which leaves room for others.
func newPool(size int) *pool {
	return &pool{size: size, share: size - size/4, reserve: size / 4, running: make(map[tenancy.ProjectID]int)}
}

// pool limits concurrent requests or connections. mu guards the fields below it.
type pool struct {
	size, share, reserve int

	mu            sync.Mutex
	rejectedFull  int64 // requests rejected because the pool was full
	rejectedShare int64 // requests rejected because their project had used its share
	total         int
	running       map[tenancy.ProjectID]int
	retries       retrySchedule
}

// enter admits a request of the project, or returns an error. Each admitted request must call leave.
func (p *pool) enter(project tenancy.ProjectID, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.retries.advance(now)
	// Two projects can fill a pool with long requests, so it has a reserve for projects that hold few slots.
	reserved := p.running[project] < p.size/32 && p.total < p.size+p.reserve
	if p.total >= p.size && !reserved {
		p.rejectedFull++
		return errcode.Errorf(errcode.Unavailable, "this node is overloaded; retry the request")
	}
	if p.running[project] >= p.allowance(project) {
		p.rejectedShare++
		return errcode.Errorf(errcode.TooManyRequests, "the project has too many concurrent requests; retry later")
	}
	p.total++
	p.running[project]++
	p.retries.admitted++
	return nil
}

// wait returns how long a rejected caller should wait before it retries.
func (p *pool) wait() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.retries.nextRetry(p.size / turnoverDivisor)
}

// allowance limits a project's running requests. Once three quarters of the pool are in use, active projects get equal shares.
func (p *pool) allowance(project tenancy.ProjectID) int {
	if p.total < p.size-p.size/4 {
		return p.share
	}
	active := len(p.running)
	if p.running[project] == 0 {
		active++
	}
	return min(p.share, max(p.size/active, 1))
}

func (p *pool) leave(project tenancy.ProjectID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total--
	if p.running[project]--; p.running[project] == 0 {
		delete(p.running, project)
	}
}

// waitingSends is the size of the pool for sends that wait for the stream of a new or hibernated queue.
const waitingSends = 1024

// A slot is a request's place in a pool.
type slot struct {
	holder tenancy.ProjectID

	mu   sync.Mutex
	pool *pool // nil after leave
}

// moveTo exchanges the slot for one in another pool, if that has room.
func (s *slot) moveTo(other *pool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pool != nil && s.pool != other && other.enter(s.holder, now) == nil {
		s.pool.leave(s.holder)
		s.pool = other
	}
}

func (s *slot) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pool.leave(s.holder)
	s.pool = nil
}

// Load counts the running requests of one class, and those that the node has rejected since it started.
type Load struct {
	Class                         string
	Running, Capacity             int
	RejectedNode, RejectedProject int64
}

func (g *Gate) Load() []Load {
	all := make([]Load, 0, len(g.pools))
	for c, p := range g.pools {
		p.mu.Lock()
		all = append(all, Load{Class(c).String(), p.total, p.size, p.rejectedFull, p.rejectedShare})
		p.mu.Unlock()
	}
	return all
}
