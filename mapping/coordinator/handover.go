package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/journal"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// A planned handover keeps every lease. A successor's first write fences the coordinator, so the coordinator stays visible to
// all nodes until its own last write has returned.

// handover is the state with which a coordinator ends. Coordinator.mu guards it.
type handover struct {
	draining   bool          // the coordinator leaves once its requests to HTTP targets have finished
	drainLimit time.Duration // while draining, only endpoints with a lower latency get new requests
	yields     bool          // the successor should be another node
	leaving    bool          // the coordinator ends after its next write
	// Messages that clients received ahead of the journal: since the latest write began, and in that write.
	leasesUnwritten, leasesInWrite int
}

// recordUnsavedLeases schedules the write for leases that are granted ahead of the journal. The caller holds Coordinator.mu.
func (g *servedGroup) recordUnsavedLeases(buf *readBuffer, messages int) {
	g.coord.recordChange(buf)
	if g.forwarder == nil { // a forwarder's lease ends with its coordinator anyway
		g.coord.leasesUnwritten += messages
	}
}

// handOverIf starts a handover if may, which runs under Coordinator.mu, returns true. The coordinator keeps serving until its requests to HTTP
// targets have finished, and the journal has every lease, however slow storage is. Its successor serves the polls that wait here.
func (c *Coordinator) handOverIf(may func(*Coordinator) bool) (started bool) {
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil || c.draining || c.leaving || !may(c) {
		return false
	}
	if c.draining = c.slowestRequest() > 0; !c.draining {
		c.leave()
		return true
	}
	c.spawn(func() {
		drainRequests(c.base, func() []*Coordinator { return []*Coordinator{c} }, func(limit time.Duration) {
			c.mu.Lock()
			defer c.unlock()
			c.drainLimit = limit
		})
		c.handOverNow()
	})
	return true
}

// handOverNow is a handover that cancels the running requests to HTTP targets, for a coordinator that must not keep serving.
func (c *Coordinator) handOverNow() {
	c.mu.Lock()
	defer c.unlock()
	c.leave()
}

// leave ends the coordinator after its next write. The caller holds Coordinator.mu.
func (c *Coordinator) leave() {
	if c.endedBy == nil && !c.leaving {
		c.leaving = true
		c.whenJournaled(func(error) { c.stop(peer.ErrElsewhere) }) // after an error, the coordinator has already ended
	}
}

// endGracefully rejects further requests, writes the last page, and then lets a successor take over.
func (c *Coordinator) endGracefully(cause error) {
	if !c.beginEnding(cause) {
		return
	}
	states, pageHeader, due := c.takeChanges(true)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.store.Base), c.gracePeriod())
	defer cancel()
	var err error
	if due {
		err = c.journal.Write(ctx, states, pageHeader)
	}
	c.finishEnding(err)
	callEach(&c.inWrite, err)
}

// beginEnding moves the coordinator from Manager.all to Manager.ending. It returns false if the coordinator has already ended.
func (c *Coordinator) beginEnding(cause error) bool {
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil {
		return false
	}
	for _, b := range c.manager.confirmer.take(c.Queue) {
		c.confirmBatchDelivery(b)
	}
	c.manager.mu.Lock()
	c.manager.ending[c.Queue.Ref.Queue] = c
	c.manager.mu.Unlock()
	c.rejectAll(cause)
	return true
}

// finishEnding takes the result of the last write, and unregisters the coordinator.
func (c *Coordinator) finishEnding(err error) {
	c.mu.Lock()
	defer c.unlock()
	if err != nil {
		c.reportLostLeases(err)
	}
	c.releaseStream()
	c.manager.mu.Lock()
	if l := c.manager.lookups[c.Queue.Ref.Queue]; l != nil && c.yields {
		l.yieldsUntil.Store(new(time.Now().Add(yieldFor)))
	}
	if c.manager.ending[c.Queue.Ref.Queue] == c {
		delete(c.manager.ending, c.Queue.Ref.Queue)
	}
	c.manager.mu.Unlock()
}

// gracePeriod is how long a write may take once the coordinator is stopping.
func (c *Coordinator) gracePeriod() time.Duration {
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	if c.leasesUnwritten+c.leasesInWrite > 0 {
		return jsclient.FailoverTimeout
	}
	return jsclient.AttemptFor
}

// extendContext returns a context that ends some time after the given one. It calls by when the given one ends.
func extendContext(ctx context.Context, by func() time.Duration) (context.Context, context.CancelFunc) {
	more, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.AfterFunc(by(), func() { cancel(context.Cause(ctx)) })
		context.AfterFunc(more, func() { timer.Stop() })
	})
	return more, func() {
		stop()
		cancel(nil)
	}
}

// reportLostLeases logs and counts the leases that a failed coordinator could not save. The caller holds Coordinator.mu.
func (c *Coordinator) reportLostLeases(cause error) {
	lost := c.leasesUnwritten + c.leasesInWrite
	c.leasesUnwritten, c.leasesInWrite = 0, 0
	if lost == 0 || store.Has(cause, errcode.QueueNotFound) {
		return
	}
	c.node.lostLeases.Add(int64(lost))
	c.store.Log.LogAttrs(context.Background(), slog.LevelWarn, "queue coordinator ended with unsaved leases; these messages may be redelivered early",
		slog.String("queue", string(c.Queue.Ref.Queue)), slog.Int("messages", lost), slog.Bool("fenced", errors.Is(cause, journal.ErrFenced)), store.ErrAttr(cause))
}

// LostLeases returns how many in-flight messages this node's coordinators had not journaled when they were replaced.
func (n *Node) LostLeases() int64 { return n.lostLeases.Load() }

// endingCoordinator returns the queue's coordinator if it is writing its last page.
func (m *Manager) endingCoordinator(queue domain.QueueID) *Coordinator {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ending[queue]
}

func (n *Node) isHandingOver(project tenancy.ProjectID, queue domain.QueueID) bool {
	m := n.managerOfProject(project)
	return m != nil && m.endingCoordinator(queue) != nil
}

// awaitHandover waits until the queue's previous coordinator on this node has written its last page.
func (m *Manager) awaitHandover(ctx context.Context, queue domain.QueueID) error {
	c := m.endingCoordinator(queue)
	if c == nil {
		return nil
	}
	select {
	case <-c.writerDone:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// awaitAllEnded waits until all coordinators of a stopping project have ended, for at most one write and the last one.
func (m *Manager) awaitAllEnded(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout+jsclient.AttemptFor)
	defer cancel()
	m.mu.Lock()
	coordinators := slices.AppendSeq(slices.Collect(maps.Values(m.all)), maps.Values(m.ending))
	m.mu.Unlock()
	for _, c := range coordinators {
		select {
		case <-c.writerDone:
		case <-ctx.Done():
		}
	}
}
