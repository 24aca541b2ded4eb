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

// lockOpen locks h.mu for a request. If the coordinator has ended, it returns an error without the lock.
func (h *Coordinator) lockOpen() error {
	h.mu.Lock()
	if h.endedBy != nil {
		h.mu.Unlock()
		return peer.ErrNotApplied
	}
	h.lastUsed = time.Now()
	return nil
}

// unlock releases h.mu, and must be deferred directly. During a panic it fails the coordinator first. The panic then continues,
// because the callers must not act on the zero results of an interrupted function.
func (h *Coordinator) unlock() {
	if v := recover(); v != nil {
		defer h.mu.Unlock()
		cause := panics.Capture(v)
		h.failLocked(cause)
		panic(cause)
	}
	h.mu.Unlock()
}

func (h *Coordinator) locked(f func()) {
	h.mu.Lock()
	defer h.unlock()
	f()
}

// unlocked releases h.mu, which the caller holds, while f runs.
func (h *Coordinator) unlocked(f func()) {
	h.mu.Unlock()
	defer h.mu.Lock()
	f()
}

// contain stops a panic, and fails the coordinator. It must be deferred directly, and before h.mu is locked.
func (h *Coordinator) contain() {
	if v := recover(); v != nil {
		h.fail(v)
	}
}

// try calls f, and reports whether it returned without a panic. The caller does not hold h.mu.
func (h *Coordinator) try(f func()) (ok bool) {
	defer h.contain()
	f()
	return true
}

// spawn runs f in a goroutine of the project.
func (h *Coordinator) spawn(f func()) { h.s.Store.Spawn(func() { h.try(f) }) }

// afterFunc calls f with h.mu held after d.
func (h *Coordinator) afterFunc(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		defer h.contain()
		h.locked(f)
	})
}

// fail ends the coordinator after a panic with the value v.
func (h *Coordinator) fail(v any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failLocked(v)
}

func (h *Coordinator) failLocked(v any) {
	s, queue := h.s, h.Q.Ref.Queue
	panics.Report(s.Store.Log, "coordinator", v, "queue", string(queue))
	if h.failed || h.releaseStream == nil { // an OfflineState holds nothing, and its user discards it
		return
	}
	serving := h.endedBy == nil
	if h.failed = true; serving {
		h.endedBy = errFailed
	}
	if h.stop != nil {
		h.stop(errFailed)
	}
	pause := s.restarts.Pause(string(queue))
	if serving && s.n.server != nil {
		s.n.server.RejectPending(h.Q.Ref, errFailed)
	}
	s.unregister(h)
	close(h.failure)
	h.releaseAll()
	s.orphaned.Store(true)
	s.Store.Spawn(func() {
		if tick.Sleep(s.Store.Base, pause) {
			_, _, _ = s.locate(s.Store.Base, h.Q) // after an error, the scan for orphans retries
		}
	})
}

// releaseAll frees the memory and the waiters of a failed coordinator. Its state may be corrupt, so each step can panic again.
func (h *Coordinator) releaseAll() {
	step := func(f func()) {
		defer panics.Recover(h.s.Store.Log, "coordinator", nil)
		f()
	}
	step(h.releaseStream)
	step(func() { h.reportLostLeases(errFailed) })
	step(func() { h.recent.release(h.s.Store.Memory) })
	for _, g := range h.groups {
		step(func() { g.endPolls(errFailed) })
	}
	for len(h.onJournaled) > 0 {
		step(func() { callEach(&h.onJournaled, errFailed) })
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
func (s *Manager) unregister(h *Coordinator) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, coordinators := range []map[domain.QueueID]*Coordinator{s.all, s.ending} {
		if coordinators[h.Q.Ref.Queue] == h {
			delete(coordinators, h.Q.Ref.Queue)
		}
	}
}

// checkRestart returns an error while this node backs off from a queue whose coordinator has panicked here.
func (s *Manager) checkRestart(queue domain.QueueID) error {
	switch left := s.restarts.Remaining(string(queue)); {
	case left > maxRestartWait:
		return errPanicked
	case left > 0:
		return errFailed
	}
	return nil
}
