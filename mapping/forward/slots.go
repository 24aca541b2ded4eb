package forward

import (
	"context"
	"time"

	"dms/mapping/cores"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"golang.org/x/sync/semaphore"
)

const (
	// A batch has at most domain.MaxMessageSize bytes or one message, and holds a slot of its project and one of its node.
	// Targets whose last attempt failed share retrySlots, so their timeouts leave slots to the others.
	nodeSlots    = 64
	projectSlots = 16
	retrySlots   = 4

	// filterTimeSlice is how long a group keeps starting evaluations before it yields its filter slot.
	filterTimeSlice = 5 * time.Millisecond
	// maxFilterTime limits how long filtering delays a poll, or holds a batch's lease and project slot.
	maxFilterTime = 500 * time.Millisecond
	// maxSharedFilterTime is how long a batch keeps its node slot, which all projects share, while it is filtered.
	maxSharedFilterTime = 20 * time.Millisecond
)

// NewNodeSlots returns the slots that all projects on a node share.
func NewNodeSlots() *semaphore.Weighted { return semaphore.NewWeighted(nodeSlots) }

// Slots limits the concurrent batches and filter evaluations of one project on one node. A filter can take a few hundred
// milliseconds per message, for each of many groups, so a project's filters share half of the cores.
type Slots struct {
	node, project, retry, filter *semaphore.Weighted // acquired in the order retry, project, node, filter
	memory                       *tenancy.MemoryAccount
}

func NewSlots(node *semaphore.Weighted, memory *tenancy.MemoryAccount) *Slots {
	return &Slots{
		node: node, memory: memory, project: semaphore.NewWeighted(projectSlots), retry: semaphore.NewWeighted(retrySlots),
		filter: semaphore.NewWeighted(cores.Share(2)),
	}
}

// AcquireProject waits for a slot of the project. retry is set if the target's last attempt failed.
func (s *Slots) AcquireProject(ctx context.Context, retry bool) (release func(), err error) {
	if !retry {
		return acquire(ctx, s.project)
	}
	if err := s.retry.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	if err := s.project.Acquire(ctx, 1); err != nil {
		s.retry.Release(1)
		return nil, err
	}
	return func() {
		s.project.Release(1)
		s.retry.Release(1)
	}, nil
}

// AcquireNode waits for a slot of the node. The caller holds a slot of the project.
func (s *Slots) AcquireNode(ctx context.Context) (release func(), err error) {
	return acquire(ctx, s.node)
}

func acquire(ctx context.Context, slots *semaphore.Weighted) (release func(), err error) {
	if err := slots.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() { slots.Release(1) }, nil
}

// FilterPrefix evaluates the first n messages: at least one, and all unless that takes too long. It returns the rejected sequences.
func (s *Slots) FilterPrefix(ctx context.Context, by Selector, all []jsclient.Message) (n int, rejected map[uint64]bool, err error) {
	if len(all) == 0 || by.passesAll() {
		return len(all), nil, nil
	}
	rejected = make(map[uint64]bool)
	for rest, started := all, time.Now(); ; {
		rest, err = s.filterSome(ctx, by, rest, rejected)
		if err != nil || len(rest) == 0 || time.Since(started) >= maxFilterTime {
			return len(all) - len(rest), rejected, err
		}
	}
}

// filterSome evaluates messages for one time slice, at least the first, and returns the rest. It adds the mismatches to rejected.
func (s *Slots) filterSome(ctx context.Context, by Selector, all []jsclient.Message, rejected map[uint64]bool) (rest []jsclient.Message, err error) {
	if err := s.filter.Acquire(ctx, 1); err != nil {
		return all, err
	}
	defer s.filter.Release(1)
	started := time.Now()
	for i, m := range all {
		matches, err := by.matches(ctx, m)
		if err != nil {
			return all[i:], err
		}
		if !matches {
			rejected[m.Seq] = true
		}
		if time.Since(started) >= filterTimeSlice {
			return all[i+1:], nil
		}
	}
	return nil, nil
}

// FilterBatch marks the messages that do not match as Filtered, and shortens the batch to those that were evaluated. The
// others return to the group when the lease ends. Redriven messages are not filtered again.
//
// The caller holds a slot of the node. FilterBatch may release it temporarily, and holds it again when it returns.
func (s *Slots) FilterBatch(ctx context.Context, by Selector, b *Batch) error {
	if b.Kind != domain.Live || by.passesAll() {
		return nil
	}
	defer s.lendNodeSlot(b.payloadBytes())()
	n, rejected, err := s.FilterPrefix(ctx, by, b.Messages)
	b.shorten(n)
	if err != nil {
		return err
	}
	for i, m := range b.Messages {
		if rejected[m.Seq] {
			b.Results[i] = Filtered
		}
	}
	return nil
}

// lendNodeSlot releases the caller's node slot after maxSharedFilterTime, and charges the batch to the project instead.
// Otherwise a few projects with costly filters would stop the targets of all others. The caller must call reclaim.
func (s *Slots) lendNodeSlot(batchBytes int64) (reclaim func()) {
	lend := time.AfterFunc(maxSharedFilterTime, func() {
		s.memory.Add(tenancy.MemoryGroups, batchBytes)
		s.node.Release(1)
	})
	return func() {
		if !lend.Stop() {
			_ = s.node.Acquire(context.Background(), 1) // the caller releases it in any case, and holders finish in bounded time
			s.memory.Add(tenancy.MemoryGroups, -batchBytes)
		}
	}
}
