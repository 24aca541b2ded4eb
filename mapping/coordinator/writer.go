package coordinator

import (
	"context"
	"time"

	"dms/mapping/groupstate"
	"dms/mapping/journal"
)

// whenJournaled calls f once the journal has all changes made so far, or with an error if the coordinator ends first. f must
// not block or take h.mu, because end calls it under that lock. The caller holds h.mu.
func (h *Coordinator) whenJournaled(f func(error)) {
	if h.failed {
		f(errFailed)
		return
	}
	h.onJournaled = append(h.onJournaled, f)
	h.wakeWriter()
}

func (h *Coordinator) wakeWriter() { signal(h.writeSignal) }

// recordChange schedules a write of the group state's operations within lazyWriteDelay. The caller holds h.mu.
func (h *Coordinator) recordChange(v *readBuffer) {
	h.changed[v.name] = v.State
	h.announceIfWanted()
	h.wakeWriterSoon()
}

// wakeWriterSoon wakes the writer within lazyWriteDelay, so that a change can join a write for a request. The caller holds h.mu.
func (h *Coordinator) wakeWriterSoon() {
	if h.lazyTimer == nil {
		h.lazyTimer = h.afterFunc(lazyWriteDelay, func() {
			h.lazyTimer = nil
			h.wakeWriter()
		})
	}
}

// runWriter journals the operations of the group states, one write at a time, until the coordinator ends. Operations that arise
// during a write are batched into the next.
func (h *Coordinator) runWriter(ctx context.Context) {
	defer close(h.writerDone)
	h.try(func() { h.writeUntilEnd(ctx) })
	for len(h.inWrite) > 0 { // only after a panic
		h.try(func() { callEach(&h.inWrite, errFailed) })
	}
}

func (h *Coordinator) writeUntilEnd(ctx context.Context) {
	for {
		select {
		case <-h.writeSignal:
		case <-ctx.Done():
			h.endGracefully(context.Cause(ctx))
			return
		}
		h.removeBeforeWrite(ctx)
		lines, pageHeader, due := h.takeChanges(false)
		started := time.Now()
		var err error
		writes := due || pageHeader.Pending && !h.pendingJournaled
		if writes {
			// A stopping node finishes this write, and then journals the later changes.
			more, cancel := extendContext(ctx, h.gracePeriod)
			err = h.journal.Write(more, lines, pageHeader)
			cancel()
		}
		if err != nil {
			h.end(err)
		} else if writes {
			h.pendingJournaled = pageHeader.Pending
			h.locked(func() {
				h.lastWrite, h.leasesInWrite = started, 0
				h.writing, h.writeTook = false, time.Since(started)
				h.ackJournaled()
				h.endEarlyWrite()
			})
		}
		callEach(&h.inWrite, err)
		if err != nil {
			return
		}
		h.startRemoving()
	}
}

// takeChanges returns the operations to write, the other fields of the pages, and whether a write is due. It moves the callbacks
// that wait for them to h.inWrite. For the coordinator's last write it returns a snapshot, if the journal has grown
// since the previous one.
func (h *Coordinator) takeChanges(last bool) (lines map[string][]groupstate.Op, pageHeader journal.Page, due bool) {
	h.mu.Lock()
	defer h.unlock()
	if h.failed {
		return nil, pageHeader, false
	}
	lines = make(map[string][]groupstate.Op, len(h.changed))
	for name, l := range h.changed {
		if ops := l.Unsaved(); len(ops) > 0 {
			lines[name] = ops
		}
	}
	clear(h.changed)
	h.leasesInWrite, h.leasesUnwritten = h.leasesInWrite+h.leasesUnwritten, 0
	h.inWrite, h.onJournaled = h.onJournaled, nil
	due, h.mustWrite = h.mustWrite, false
	snapshot := (due || len(lines) > 0) && h.journal.SnapshotDue() || last && h.journal.HasGrown()
	for _, g := range h.groups {
		if g.feed != nil {
			g.feed.acks.writing = g.feed.v.Floor()
		}
		for _, v := range g.buffers {
			if snapshot {
				lines[v.name] = v.Snapshot()
			}
		}
	}
	pageHeader = journal.Page{Pending: h.hasPendingWorkLocked(), Snapshot: snapshot, Ended: last, RetainedRange: journal.RetainedRange(h.retainedToStore(snapshot))}
	if due = due || len(lines) > 0; due {
		h.writing = true
		pageHeader.LastKey = h.lastKey.toStore(snapshot)
	}
	return lines, pageHeader, due
}

// hasPendingWorkLocked reports whether messages are in flight, delayed, or have to be forwarded, dead-lettered or deleted. The caller holds h.mu.
func (h *Coordinator) hasPendingWorkLocked() bool {
	if h.mover.Active() || h.space.pending() {
		return true
	}
	for _, g := range h.groups {
		if g.forwarder != nil && g.forwarder.running {
			return true
		}
		for _, v := range g.buffers {
			if v.Out() > 0 || len(v.FirstDying(1)) > 0 {
				return true
			}
		}
	}
	return false
}

func (h *Coordinator) hasPendingWork() bool {
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	return h.hasPendingWorkLocked()
}

// signal wakes the goroutine that waits on a channel with a buffer of one, without blocking.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
