package coordinator

import (
	"fmt"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
)

// A panic fails one coordinator, as a crash of its node would: the coordinator starts no further write, and a successor replays
// the journal. Two rules ensure that:
//
//   - Only this file releases Coordinator.mu, so a coordinator has failed before any other goroutine can see a half-applied change.
//   - Every goroutine, timer and callback of a coordinator, and every call from a pass over all coordinators, defers contain.

var (
	// errFailed makes the requests that wait at a failed coordinator retry at its successor.
	errFailed = fmt.Errorf("%w: the previous coordinator has panicked", peer.ErrElsewhere)
	// errPanicked is not retried by Call, because the request may have caused the panic.
	errPanicked = errcode.Errorf(errcode.Unavailable, "the queue's coordinator is restarting after an internal error; retry the request")
)

// maxRestartWait is the longest remaining back-off that a request waits for. Otherwise it fails at once, and frees its slot.
const maxRestartWait = time.Second

// lockOpen locks Coordinator.mu for a request. If the coordinator has ended, it returns an error without the lock.
func (c *Coordinator) lockOpen() error {
	c.mu.Lock()
	if c.endedBy != nil {
		c.mu.Unlock()
		return peer.ErrNotApplied
	}
	c.lastUsed = time.Now()
	return nil
}

// unlock releases Coordinator.mu, and must be deferred directly. During a panic it fails the coordinator first. The panic then continues,
// because the callers must not act on the zero results of an interrupted function.
func (c *Coordinator) unlock() {
	if v := recover(); v != nil {
		defer c.mu.Unlock()
		cause := panics.Capture(v)
		c.failLocked(cause)
		panic(cause)
	}
	c.mu.Unlock()
}

func (c *Coordinator) locked(f func()) {
	c.mu.Lock()
	defer c.unlock()
	f()
}

// unlocked releases Coordinator.mu, which the caller holds, while f runs.
func (c *Coordinator) unlocked(f func()) {
	c.mu.Unlock()
	defer c.mu.Lock()
	f()
}

// contain stops a panic, and fails the coordinator. It must be deferred directly, and before Coordinator.mu is locked.
func (c *Coordinator) contain() {
	if v := recover(); v != nil {
		c.fail(v)
	}
}

// try calls f, and reports whether it returned without a panic. The caller does not hold Coordinator.mu.
func (c *Coordinator) try(f func()) (ok bool) {
	defer c.contain()
	f()
	return true
}

// spawn runs f in a goroutine of the project.
func (c *Coordinator) spawn(f func()) { c.store.Spawn(func() { c.try(f) }) }

// afterFunc calls f with Coordinator.mu held after d.
func (c *Coordinator) afterFunc(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		defer c.contain()
		c.locked(f)
	})
}

// fail ends the coordinator after a panic with the value v.
func (c *Coordinator) fail(v any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failLocked(v)
}

func (c *Coordinator) failLocked(v any) {
	m, queue := c.manager, c.Queue.Ref.Queue
	panics.Report(m.Store.Log, "coordinator", v, "queue", string(queue))
	if c.failed || c.releaseStream == nil { // an OfflineState holds nothing, and its user discards it
		return
	}
	serving := c.endedBy == nil
	if c.failed = true; serving {
		c.endedBy = errFailed
	}
	if c.stop != nil {
		c.stop(errFailed)
	}
	pause := m.restarts.Pause(string(queue))
	if serving && m.node.server != nil {
		m.node.server.RejectPending(c.Queue.Ref, errFailed)
	}
	m.unregister(c)
	close(c.failure)
	c.releaseAll()
	m.orphaned.Store(true)
	m.Store.Spawn(func() {
		if tick.Sleep(m.Store.Base, pause) {
			_, _, _ = m.locate(m.Store.Base, c.Queue) // after an error, the scan for orphans retries
		}
	})
}

// releaseAll frees the memory and the waiters of a failed coordinator. Its state may be corrupt, so each step can panic again.
func (c *Coordinator) releaseAll() {
	step := func(f func()) {
		defer panics.Recover(c.store.Log, "coordinator", nil)
		f()
	}
	step(c.releaseStream)
	step(func() { c.reportLostLeases(errFailed) })
	step(func() { c.recent.release(c.store.Memory) })
	for _, g := range c.groups {
		step(func() { g.endPolls(errFailed) })
	}
	for len(c.onJournaled) > 0 {
		step(func() { callEach(&c.onJournaled, errFailed) })
	}
}

// callEach removes and calls the callbacks one by one, so that none is called twice or lost if one panics.
func callEach(waiting *[]func(error), err error) {
	for len(*waiting) > 0 {
		f := (*waiting)[0]
		*waiting = (*waiting)[1:]
		f(err)
	}
	*waiting = nil
}

// unregister makes room for the successor of a failed coordinator.
func (m *Manager) unregister(c *Coordinator) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, coordinators := range []map[domain.QueueID]*Coordinator{m.all, m.ending} {
		if coordinators[c.Queue.Ref.Queue] == c {
			delete(coordinators, c.Queue.Ref.Queue)
		}
	}
}

// checkRestart returns an error while this node backs off from a queue whose coordinator has panicked here.
func (m *Manager) checkRestart(queue domain.QueueID) error {
	switch left := m.restarts.Remaining(string(queue)); {
	case left > maxRestartWait:
		return errPanicked
	case left > 0:
		return errFailed
	}
	return nil
}
