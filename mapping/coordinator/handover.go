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
	drainLimit time.Duration // see drainRequests
	yields     bool          // the successor should be another node
	leaving    bool          // the coordinator ends after its next write
	// Messages that clients received ahead of the journal: since the latest write began, and in that write.
	leasesUnwritten, leasesInWrite int
}

// recordUnsavedLeases schedules the write for leases that are granted ahead of the journal. The caller holds h.mu.
func (g *servedGroup) recordUnsavedLeases(v *readBuffer, messages int) {
	g.h.recordChange(v)
	if g.forwarder == nil { // a forwarder's lease ends with its coordinator anyway
		g.h.leasesUnwritten += messages
	}
}

// handOverIf starts a handover if may, which runs under h.mu, returns true. The coordinator keeps serving until its requests to HTTP
// targets have finished, and the journal has every lease, however slow storage is. Its successor serves the polls that wait here.
func (h *Coordinator) handOverIf(may func(*Coordinator) bool) (started bool) {
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy != nil || h.draining || h.leaving || !may(h) {
		return false
	}
	if h.draining = h.slowestRequest() > 0; !h.draining {
		h.leave()
		return true
	}
	h.spawn(func() {
		drainRequests(h.base, func() []*Coordinator { return []*Coordinator{h} }, func(limit time.Duration) {
			h.mu.Lock()
			defer h.unlock()
			h.drainLimit = limit
		})
		h.handOverNow()
	})
	return true
}

// handOverNow is a handover that cancels the running requests to HTTP targets, for a coordinator that must not keep serving.
func (h *Coordinator) handOverNow() {
	h.mu.Lock()
	defer h.unlock()
	h.leave()
}

// leave ends the coordinator after its next write. The caller holds h.mu.
func (h *Coordinator) leave() {
	if h.endedBy == nil && !h.leaving {
		h.leaving = true
		h.whenJournaled(func(error) { h.stop(peer.ErrElsewhere) }) // after an error, the coordinator has already ended
	}
}

// endGracefully rejects further requests, writes the last page, and then lets a successor take over.
func (h *Coordinator) endGracefully(cause error) {
	if !h.beginEnding(cause) {
		return
	}
	lines, pageHeader, due := h.takeChanges(true)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(h.s.Store.Base), h.gracePeriod())
	defer cancel()
	var err error
	if due {
		err = h.journal.Write(ctx, lines, pageHeader)
	}
	h.finishEnding(err)
	callEach(&h.inWrite, err)
}

// beginEnding moves the coordinator from Manager.all to Manager.ending. It returns false if the coordinator has already ended.
func (h *Coordinator) beginEnding(cause error) bool {
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy != nil {
		return false
	}
	for _, b := range h.s.confirmer.take(h.Q) {
		h.confirmBatchDelivery(b)
	}
	h.s.mu.Lock()
	h.s.ending[h.Q.Ref.Queue] = h
	h.s.mu.Unlock()
	h.rejectAll(cause)
	return true
}

// finishEnding takes the result of the last write, and unregisters the coordinator.
func (h *Coordinator) finishEnding(err error) {
	h.mu.Lock()
	defer h.unlock()
	if err != nil {
		h.reportLostLeases(err)
	}
	h.releaseStream()
	h.s.mu.Lock()
	if l := h.s.lookups[h.Q.Ref.Queue]; l != nil && h.yields {
		l.yieldsUntil.Store(new(time.Now().Add(yieldFor)))
	}
	if h.s.ending[h.Q.Ref.Queue] == h {
		delete(h.s.ending, h.Q.Ref.Queue)
	}
	h.s.mu.Unlock()
}

// gracePeriod is how long a write may take once the coordinator is stopping.
func (h *Coordinator) gracePeriod() time.Duration {
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	if h.leasesUnwritten+h.leasesInWrite > 0 {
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

// reportLostLeases logs and counts the leases that a failed coordinator could not save. The caller holds h.mu.
func (h *Coordinator) reportLostLeases(cause error) {
	lost := h.leasesUnwritten + h.leasesInWrite
	h.leasesUnwritten, h.leasesInWrite = 0, 0
	if lost == 0 || store.Has(cause, errcode.QueueNotFound) {
		return
	}
	h.s.n.lostLeases.Add(int64(lost))
	h.s.Store.Log.LogAttrs(context.Background(), slog.LevelWarn, "queue coordinator ended with unsaved leases; these messages may be redelivered early",
		slog.String("queue", string(h.Q.Ref.Queue)), slog.Int("messages", lost), slog.Bool("fenced", errors.Is(cause, journal.ErrFenced)), store.ErrAttr(cause))
}

// LostLeases returns how many in-flight messages this node's coordinators had not journaled when they were replaced.
func (n *Node) LostLeases() int64 { return n.lostLeases.Load() }

// endingCoordinator returns the queue's coordinator if it is writing its last page.
func (s *Manager) endingCoordinator(queue domain.QueueID) *Coordinator {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ending[queue]
}

func (n *Node) isHandingOver(project tenancy.ProjectID, queue domain.QueueID) bool {
	s := n.managerOfProject(project)
	return s != nil && s.endingCoordinator(queue) != nil
}

// awaitHandover waits until the queue's previous coordinator on this node has written its last page.
func (s *Manager) awaitHandover(ctx context.Context, queue domain.QueueID) error {
	h := s.endingCoordinator(queue)
	if h == nil {
		return nil
	}
	select {
	case <-h.writerDone:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// awaitAllEnded waits until all coordinators of a stopping project have ended, for at most one write and the last one.
func (s *Manager) awaitAllEnded(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout+jsclient.AttemptFor)
	defer cancel()
	s.mu.Lock()
	coordinators := slices.AppendSeq(slices.Collect(maps.Values(s.all)), maps.Values(s.ending))
	s.mu.Unlock()
	for _, h := range coordinators {
		select {
		case <-h.writerDone:
		case <-ctx.Done():
		}
	}
}
