package coordinator

import (
	"context"
	"encoding/hex"
	"sync"
	"time"

	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

// Coordinator serves all consumer groups of one queue. It changes their state in memory, and responds once the journal has the change.
type Coordinator struct {
	// These fields do not change once the coordinator is open.
	manager       *Manager
	node          *Node          // the manager's
	store         *store.Project // the manager's
	Queue         *store.Queue
	mover         *delay.Mover    // has its own lock
	shedPlan      shedPlan        // for the queue's max_bytes; has its own lock
	base          context.Context // ends with the coordinator; nil in an OfflineState
	stop          context.CancelCauseFunc
	releaseStream func()        // allows the queue to hibernate
	writeSignal   chan struct{} // wakes runWriter
	writerDone    chan struct{} // closed when runWriter has returned
	failure       chan struct{} // closed when failed is set

	// Only runWriter uses these once it has started, except for journal.ID.
	journal          *journal.Writer
	pendingJournaled bool          // the last page has Pending set
	inWrite          []func(error) // the callbacks that wait for the current write

	// mu guards the fields below and everything reachable from them, unless a field says otherwise.
	//
	// Lock order: mapping.Broker.mu, Coordinator.mu, the lock of peer.Server, Node.mu, Manager.mu. The locks of delay.Mover and
	// deliveryConfirmer are taken under Coordinator.mu, and none of those five is taken under them. No goroutine holds the locks of
	// two coordinators.
	//
	// Do not wait for a reply or evaluate a filter under mu. A function that releases its caller's lock says so; any state may have
	// changed when it returns. Release it only with the functions of failure.go.
	mu          sync.Mutex
	groups      map[domain.GroupID]*servedGroup
	changed     map[string]*groupstate.State // group states with operations that are not journaled yet, by journal.StateName
	onJournaled []func(error)                // called after the next write
	mustWrite   bool                         // the next write happens even without changes, to prove that this coordinator is not fenced
	lazyTimer   *time.Timer                  // starts the write of changes that no request waits for
	endedBy     error                        // why the coordinator has ended; nil while it serves
	failed      bool                         // it has panicked, so its state may be inconsistent
	opening     bool                         // the groups may lack their routes, and so their limits of attempts
	lastUsed    time.Time                    // when the last request arrived
	lastWrite   time.Time                    // when the latest successful write began; no other node was the coordinator then
	writeTook   time.Duration                // by that write
	writing     bool                         // a write is in progress
	early       earlyWrite
	lastCheck   time.Time // when the coordinator last checked that no other node has replaced it
	lastKey     lastKey
	handover
	space     space
	recent    recentOutcomes
	deletedAt map[domain.GroupID]time.Time // when groups were deleted, so that an outdated record cannot revive them
}

// lazyWriteDelay is when changes are journaled that no request waits for.
const lazyWriteDelay = 100 * time.Millisecond

// isExclusive reports whether it is certain that no other node serves the queue now. The caller holds Coordinator.mu.
func (c *Coordinator) isExclusive(now time.Time) bool {
	return now.Sub(c.lastWrite) < journal.ExclusiveFor
}

// ClocksApart is added to visibility timeouts after a takeover, because the new coordinator's clock may be ahead.
const ClocksApart = 5 * time.Second

// openCoordinator makes this node the queue's coordinator. It fails unless last, stored at seq, is still the journal's last page.
func (m *Manager) openCoordinator(ctx context.Context, q *store.Queue, last journal.Page, seq uint64) (*Coordinator, error) {
	if seq == 0 {
		if err := m.Store.GroupsStore.Ensure(ctx); err != nil {
			return nil, err
		}
		if err := m.Store.Streams.CheckExists(ctx, q.Ref.Queue); err != nil {
			return nil, err // a deleted queue must not get a new journal
		}
	}
	done, err := m.Store.Streams.Use(ctx, q.Ref.Queue)
	if err != nil {
		return nil, err
	}
	c := newCoordinator(m, q)
	c.releaseStream = sync.OnceFunc(done)
	if !c.try(func() { err = c.open(ctx, last, seq) }) {
		return nil, errPanicked
	}
	if err != nil {
		c.releaseStream()
		return nil, err
	}
	return c, nil
}

// open claims and replays the journal, and starts serving.
func (c *Coordinator) open(ctx context.Context, last journal.Page, seq uint64) error {
	// After a node failure each of the three streams may lack a leader, so the requests run concurrently.
	var pages []journal.Page
	var record *schema.Record
	all, groupCtx := panics.WithContext(ctx)
	if seq > 0 {
		all.Go(func() error { return c.store.Streams.CheckExists(groupCtx, c.Queue.Ref.Queue) })
	}
	all.Go(func() (err error) {
		if err := c.journal.Claim(groupCtx, last, seq); err != nil {
			return err
		}
		all.Go(func() (err error) { // only after the claim, so that the record has every group of the journal
			record, err = c.store.FreshRecord(groupCtx, c.Queue)
			if err == nil && (c.Queue.IsTopic() || record.EverRouted()) { // an outdated filter would skip messages for good, and a policy release them
				record, err = c.store.LatestRecord(groupCtx, c.Queue)
			}
			return err
		})
		pages, err = c.journal.TakeOver(groupCtx, seq > 0 && !last.Ended)
		return err
	})
	if err := all.Wait(); err != nil {
		return err
	}
	if err := c.apply(pages); err != nil {
		return err
	}
	if err := c.openRetained(ctx, record, last); err != nil {
		return err
	}
	c.locked(func() {
		c.opening = true // the writer starts the removal of messages, which serves the groups
	})
	c.base, c.stop = context.WithCancelCause(c.store.Base)
	c.spawn(func() { c.runWriter(c.base) })
	err := context.Cause(c.base) // a project that has stopped may not have started the writer
	if err == nil {
		err = c.readGroups(ctx, record)
	}
	if err != nil {
		c.end(err)
		return err
	}
	c.wakeWriter() // which resumes the removal of settled messages
	if c.node.peers != nil {
		c.node.peers.OnStored(c.base, c.Queue.Ref.Queue, c.announce, c.expectMessages)
	}
	c.ApplyRoutes(record)
	c.spawn(func() { c.mover.Resume(c.base) })
	c.mu.Lock()
	defer c.unlock()
	c.opening = false
	for _, g := range c.groups {
		for _, buf := range g.buffers {
			buf.GiveMoreTime(time.Now().UnixMilli(), ClocksApart.Milliseconds())
		}
		g.serve()
	}
	return nil
}

func newCoordinator(m *Manager, q *store.Queue) *Coordinator {
	id := NewBatchID().Bytes()
	c := &Coordinator{
		manager: m, node: m.node, store: m.Store, Queue: q,
		journal:     journal.NewWriter(m.Store, q.Ref.Queue, m.node.Name(), hex.EncodeToString(id[:4])),
		writeSignal: make(chan struct{}, 1), writerDone: make(chan struct{}), failure: make(chan struct{}),
		groups: make(map[domain.GroupID]*servedGroup), changed: make(map[string]*groupstate.State),
	}
	c.mover = c.newMover()
	return c
}

// apply replays the pages of the journal.
func (c *Coordinator) apply(pages []journal.Page) error {
	for _, p := range pages {
		c.space.retained = c.space.retained.followedBy(p)
		if p.LastKey != nil {
			c.lastKey.keyRuns = keyRuns(*p.LastKey)
		}
		for name, ops := range p.States {
			buf, err := c.bufferNamed(name)
			if err != nil {
				return err
			}
			for _, o := range ops {
				if !o.Known() {
					return errcode.Errorf(errcode.Unavailable, "the consumer group's journal was written by a newer version; upgrade this node")
				}
				buf.Apply(o)
			}
		}
	}
	return nil
}

// readGroups applies the queue's record: it marks the groups that have redriven messages or serve SQS clients, and removes
// those that were deleted while the queue had no coordinator.
func (c *Coordinator) readGroups(ctx context.Context, r *schema.Record) error {
	c.locked(func() {
		for _, g := range r.Groups {
			if g.Redriven {
				c.group(g.ID).hasRedriven = true
			}
			if g.SQS {
				c.group(g.ID).serveSQS()
			}
		}
	})
	return c.ForgetDeleted(ctx, r)
}

// bufferNamed returns the group state with the given journal.StateName.
func (c *Coordinator) bufferNamed(name string) (*readBuffer, error) {
	id, kind, err := journal.ParseStateName(name)
	if err != nil {
		return nil, err
	}
	return c.group(id).buffer(kind), nil
}

// group returns a group, and creates its state if necessary. The caller holds Coordinator.mu, or the coordinator is not shared yet.
func (c *Coordinator) group(id domain.GroupID) *servedGroup {
	g := c.groups[id]
	if g == nil {
		g = &servedGroup{coord: c, ref: domain.GroupRef{QueueRef: c.Queue.Ref, Group: id}, buffers: make(map[domain.Kind]*readBuffer), polls: make(map[domain.Kind][]*poll)}
		c.groups[id] = g
	}
	return g
}

// end stops the coordinator without a last write. Waiting requests are retried at its successor.
func (c *Coordinator) end(err error) {
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil {
		return
	}
	c.rejectAll(err)
	c.reportLostLeases(err)
	c.releaseStream()
	callEach(&c.onJournaled, err)
}

// rejectAll rejects all waiting polls and further requests. The caller holds Coordinator.mu.
func (c *Coordinator) rejectAll(err error) {
	c.endedBy = err
	c.stop(err)
	c.recent.release(c.store.Memory)
	for _, g := range c.groups {
		g.endPolls(err)
	}
	c.manager.mu.Lock()
	if c.manager.all[c.Queue.Ref.Queue] == c {
		delete(c.manager.all, c.Queue.Ref.Queue)
	}
	c.manager.mu.Unlock()
}

var errClockWrong = errcode.Errorf(errcode.Unavailable, "this node's clock differs from the other nodes; retry the request")

// SetClockWrong keeps this node from coordinating queues while its clock is wrong, and hands over those that it has.
// A coordinator journals the times at which leases and retry delays end, and its successors obey them.
func (n *Node) SetClockWrong(wrong bool) {
	if n.clockWrong.Store(wrong); !wrong {
		return
	}
	for _, c := range n.AllCoordinators() {
		c.handOverNow()
	}
}
