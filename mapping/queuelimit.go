package mapping

import (
	"context"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// A queue count omits queues that are being created. Near its limit, a project therefore gets fewer concurrent creations, and the last few
// take a cluster-wide lock. A creation that began on another node while there was more room can still exceed the limit.

const (
	maxConcurrentCreates = 16                           // concurrent queue creations per project and node, far from the queue limit
	createSlotTimeout    = 2 * jsclient.FailoverTimeout // longest wait for a creation slot; the slots' holders may be busy creating shared streams
	// A cached count is valid for countTTL after the latest record notification, whose sequence proves that none was lost. It always
	// expires after maxCountAge, because creating a queue with its stream sends no notification.
	countTTL    = 2 * time.Second
	maxCountAge = 30 * time.Second
	// A cached count is trusted only countHeadroom queues per node below the limit, because notifications may be in transit.
	countHeadroom = 4
)

// queueLimit is a project's limit on either its queues or its topics.
type queueLimit struct {
	limit  int
	topics bool
}

// kind returns "queues" or "topics", which is also the name of the CLI flag that changes the limit.
func (l queueLimit) kind() string {
	if l.topics {
		return "topics"
	}
	return "queues"
}

func (l queueLimit) exceeded() error {
	return errcode.Errorf(errcode.QuotaExceeded, "the project may have at most %d %s; an operator can raise the limit with \"dms project update --%[2]s\"", l.limit, l.kind())
}

// limitFor returns the limit that applies to q. A project that may have no queues gets no topics either.
func limitFor(q domain.NewQueue, l tenancy.Limits) queueLimit {
	if q.IsTopic() && l.Queues > 0 {
		return queueLimit{l.TopicLimit(), true}
	}
	return queueLimit{limit: l.Queues}
}

// recentCount caches a project's queue count, so that creating many hibernated queues does not list all queues each time.
type recentCount struct {
	mu              sync.Mutex
	notified        int       // number of notifications in this session that a queue was created or first hibernated
	counted         int       // number of queues at the last count, plus local creations since
	notifiedAtCount int       // number of queue notifications received before the last count
	at              time.Time // when the queues were last counted (start of the count)

	sequence          uint64    // sequence of the latest record-change notification
	announced         time.Time // when the latest notification arrived
	gaps, gapsAtCount int       // gaps in the notifications: in total, and before the last count
}

// follow records the sequence of a record-change notification, to detect lost ones.
func (c *recentCount) follow(sequence uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sequence != c.sequence+1 {
		c.gaps++
	}
	c.sequence, c.announced = sequence, time.Now()
}

func (c *recentCount) recordQueue() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notified++
}

// take returns an upper bound on the number of queues, or 0 if the count is invalid. It then counts the caller's new queue.
func (c *recentCount) take() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if age := time.Since(c.at); c.gaps != c.gapsAtCount || age > maxCountAge || min(age, time.Since(c.announced)) > countTTL {
		return 0
	}
	n := c.counted + c.notified - c.notifiedAtCount
	c.counted++ // count the new queue now, because its notification may arrive late
	return n
}

// begin must be called before the queues are counted. The returned function stores the result.
func (c *recentCount) begin() (end func(counted int)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	then, gaps, at := c.notified, c.gaps, time.Now()
	return func(counted int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.counted, c.notifiedAtCount, c.gapsAtCount, c.at = counted, then, gaps, at
	}
}

// countBeforeCreate acquires a creation slot, which done releases, and counts the queues.
func (s *session) countBeforeCreate(ctx context.Context, limit queueLimit, hibernated bool) (existing int, done func(), err error) {
	waiting, cancel := context.WithTimeout(ctx, createSlotTimeout)
	defer cancel()
	for weight := int64(1); ; {
		if err := s.creating.Acquire(waiting, weight); err != nil {
			return 0, nil, store.ToError(err)
		}
		done = func() { s.creating.Release(weight) }
		if existing, err = s.countQueues(ctx, limit, hibernated); err != nil {
			done()
			return 0, nil, err
		}
		share := int64(max((limit.limit-existing)/s.store.Host.Cluster.NodeCount(), 1)) // this node's share of the remaining queue limit
		needed := (maxConcurrentCreates + share - 1) / share
		switch {
		case existing >= limit.limit || needed <= weight && (share > 1 || s.store.Host.Cluster.NodeCount() < 2):
			return existing, done, nil
		case needed <= weight:
			return s.countUnderLock(ctx, limit, done)
		}
		done()
		weight = needed
	}
}

// countUnderLock counts the queues again under the cluster-wide lock. done unlocks, and releases the caller's slot with endTurn.
func (s *session) countUnderLock(ctx context.Context, limit queueLimit, endTurn func()) (existing int, done func(), err error) {
	unlock, err := s.store.Lock(ctx, "queues")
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

// countQueues returns an upper bound on the number of queues, or at the limit the exact number of queues or topics. If new queues start
// hibernated, every creation sends a notification, so a cached count suffices except near the limit.
func (s *session) countQueues(ctx context.Context, limit queueLimit, hibernated bool) (int, error) {
	if hibernated { // concurrent calls share the first call's count, unless counting takes too long
		waiting, cancel := context.WithTimeout(ctx, jsclient.LongestPause)
		defer cancel()
		if s.counting.Acquire(waiting, 1) == nil {
			defer s.counting.Release(1)
		}
	}
	if n := s.queueCount.take(); hibernated && n > 0 && limit.limit-n >= countHeadroom*s.store.Host.Cluster.NodeCount() {
		return n, nil
	}
	counted := s.queueCount.begin()
	n, err := s.store.Catalog.CountQueues(ctx)
	if err != nil {
		return 0, err
	}
	if hibernated { // cache the count; this is safe only once every node calls MarkName before it creates a stream
		counted(n)
	}
	if n < limit.limit {
		return n, nil
	}
	listed, err := s.store.Catalog.List(ctx, domain.NamesOnly)
	all := currentSettings(listed)
	if limit.topics {
		return domain.CountTopics(all), err
	}
	return len(all) - domain.CountTopics(all), err
}
