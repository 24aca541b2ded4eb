package mapping

import (
	"context"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/project"
	"dms/tenancy"
	"dms/tenancy/streams"
)

// A queue that is being made is not counted yet. So the less room a project has left, the fewer queues a node makes at the same time.
// For the last few, the nodes take turns. A creation that another node began earlier, with more room left, can still exceed the limit.

const (
	madeAtOnce = 16                  // queues of a project with much room, on one node
	turnWithin = 2 * streams.HoldFor // those ahead may have to make the project's own streams
	// countLasts is how long a count of queues holds after the node has heard of a record, which shows that it has missed none.
	// After countEnds it holds no more: a node that makes queues with their streams announces nothing.
	countLasts = 2 * time.Second
	countEnds  = 30 * time.Second
	// countedRoom is how many queues for each node must have room by such a count, since announcements may be on their way.
	countedRoom = 4
)

// queueLimit is a project's limit on either its queues or its topics.
type queueLimit struct {
	most   int
	topics bool
}

// kind names what the limit counts, and the flag that changes it.
func (l queueLimit) kind() string {
	if l.topics {
		return "topics"
	}
	return "queues"
}

// exceeded returns the error for a creation beyond the limit.
func (l queueLimit) exceeded() error {
	return dms.Errorf(dms.QuotaExceeded, "the project may have at most %d %s; an operator can raise the limit with \"dms project update --%[2]s\"", l.most, l.kind())
}

// limitFor returns the limit that a new queue counts towards. A project that may have no queues gets no topics either.
func limitFor(q dms.NewQueue, l tenancy.Limits) queueLimit {
	if q.IsTopic() && l.Queues > 0 {
		return queueLimit{l.TopicLimit(), true}
	}
	return queueLimit{most: l.Queues}
}

// recentCount spares a project that makes many queues without streams a list of all for each.
type recentCount struct {
	mu      sync.Mutex
	heard   int       // queues that any node has made, or put to sleep for the first time, since the session began
	counted int       // how many queues there were
	then    int       // heard, before they were counted
	at      time.Time // when that was

	sequence       uint64    // of the last record that was announced
	announced      time.Time // when that was
	gaps, gapsThen int       // in the announcements: so far, and before the queues were counted
}

// follow takes the sequence of each record that is announced.
func (c *recentCount) follow(sequence uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sequence != c.sequence+1 {
		c.gaps++
	}
	c.sequence, c.announced = sequence, time.Now()
}

func (c *recentCount) hear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heard++
}

// take returns how many queues there are at most, or 0 if that is not known. It counts one more, which the caller is going to make.
func (c *recentCount) take() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if age := time.Since(c.at); c.gaps != c.gapsThen || age > countEnds || min(age, time.Since(c.announced)) > countLasts {
		return 0
	}
	n := c.counted + c.heard - c.then
	c.counted++ // it may be heard of late
	return n
}

// begin is called before queues are counted, and its result with their number.
func (c *recentCount) begin() (end func(counted int)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	then, gaps, at := c.heard, c.gaps, time.Now()
	return func(counted int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.counted, c.then, c.gapsThen, c.at = counted, then, gaps, at
	}
}

// countBeforeMaking waits for the turn to make a queue, and returns how many there are. The turn lasts until done is called.
func (s *session) countBeforeMaking(ctx context.Context, limit queueLimit, asleep bool) (existing int, done func(), err error) {
	waiting, cancel := context.WithTimeout(ctx, turnWithin)
	defer cancel()
	for weight := int64(1); ; {
		if err := s.making.Acquire(waiting, weight); err != nil {
			return 0, nil, project.ToError(err)
		}
		done = func() { s.making.Release(weight) }
		if existing, err = s.countQueues(ctx, limit, asleep); err != nil {
			done()
			return 0, nil, err
		}
		share := int64(max((limit.most-existing)/s.Host.NodeCount(), 1)) // of this node in the room that is left
		needed := (madeAtOnce + share - 1) / share
		switch {
		case existing >= limit.most || needed <= weight && (share > 1 || s.Host.NodeCount() < 2):
			return existing, done, nil
		case needed <= weight:
			return s.countUnderLock(ctx, limit, done)
		}
		done()
		weight = needed
	}
}

// countUnderLock extends this node's turn, which endTurn ends, to all nodes, and counts again.
func (s *session) countUnderLock(ctx context.Context, limit queueLimit, endTurn func()) (existing int, done func(), err error) {
	unlock, err := s.Lock(ctx, "queues")
	if err != nil {
		endTurn()
		return 0, nil, err
	}
	done = func() {
		unlock()
		endTurn()
	}
	if existing, err = s.countQueues(ctx, limit, false); err != nil {
		done()
		return 0, nil, err
	}
	return existing, done, nil
}

// countQueues returns how many queues there are at most. At the limit it leaves out deleted ones, and tells topics from queues.
// While queues are made asleep, each node hears of each, and a recent count does for all but the last ones.
func (s *session) countQueues(ctx context.Context, limit queueLimit, asleep bool) (int, error) {
	if asleep { // calls that come together wait for the count of the first, unless that hangs
		waiting, cancel := context.WithTimeout(ctx, streams.LongestPause)
		defer cancel()
		if s.counting.Acquire(waiting, 1) == nil {
			defer s.counting.Release(1)
		}
	}
	if n := s.queueCount.take(); asleep && n > 0 && limit.most-n >= countedRoom*s.Host.NodeCount() {
		return n, nil
	}
	counted := s.queueCount.begin()
	n, err := s.CountQueues(ctx)
	if err != nil {
		return 0, err
	}
	if asleep { // a count lasts only while every node marks the names of the streams that it makes
		counted(n)
	}
	if n < limit.most {
		return n, nil
	}
	all, err := s.ListQueues(ctx)
	if limit.topics {
		return dms.CountTopics(all), err
	}
	return len(all) - dms.CountTopics(all), err
}
