package home

import (
	"context"
	"time"

	"dms/mapping/line"
	"dms/tenancy/streams"
)

// whenStored calls f when the journal has all changes made so far. The caller holds h.mu.
func (h *Home) whenStored(f func(error)) {
	h.awaitStored = append(h.awaitStored, f)
	h.wakeWriter()
}

func (h *Home) wakeWriter() { ring(h.writeBell) }

// noteChange has the operations of a line stored within storeWithin. The caller holds h.mu.
func (h *Home) noteChange(v *bufferedLine) {
	h.changed[v.name] = v.Line
	if h.lazyTimer == nil {
		h.lazyTimer = time.AfterFunc(storeWithin, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.lazyTimer = nil
			h.wakeWriter()
		})
	}
}

// write stores the operations of the lines, one write at a time. Those that come meanwhile go into the next write. It runs
// until the home ends.
func (h *Home) write(ctx context.Context) {
	for {
		select {
		case <-h.writeBell:
		case <-ctx.Done():
			h.endInOrder(context.Cause(ctx))
			return
		}
		lines, waiting, like, due := h.takeChanges(false)
		begun := time.Now()
		var err error
		writes := due || like.Out && !h.saidOut
		if writes {
			// A node that stops finishes this write, and then stores what has come since.
			more, cancel := extendContext(ctx, streams.AttemptFor)
			err = h.journal.write(more, h.Q.Ref.Queue, lines, like)
			cancel()
		}
		if err != nil {
			h.end(err)
		} else if writes {
			h.saidOut = like.Out
			h.mu.Lock()
			h.lastWrite = begun
			h.ackJournaled()
			h.mu.Unlock()
		}
		for _, f := range waiting {
			f(err)
		}
		if err != nil {
			return
		}
		h.startRemoving()
	}
}

// extendContext returns a context that ends some time after the given one.
func extendContext(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	more, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.AfterFunc(by, func() { cancel(context.Cause(ctx)) })
		context.AfterFunc(more, func() { timer.Stop() })
	})
	return more, func() {
		stop()
		cancel(nil)
	}
}

// endInOrder ends the home after it has stored all changes.
func (h *Home) endInOrder(cause error) {
	h.mu.Lock()
	if h.endedBy != nil {
		h.mu.Unlock()
		return
	}
	for _, b := range h.s.reached.take(h.Q) {
		h.confirmBatchReached(b)
	}
	h.refuseAll(cause)
	h.mu.Unlock()
	lines, waiting, like, due := h.takeChanges(true)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(h.s.Base), streams.AttemptFor)
	defer cancel()
	var err error
	if due {
		err = h.journal.write(ctx, h.Q.Ref.Queue, lines, like)
	}
	for _, f := range waiting {
		f(err)
	}
}

// takeChanges returns the operations to store, the functions to call then, what else the pages say, and whether a write is due. When the
// home ends, it returns a snapshot instead, if anything was stored since the last one.
func (h *Home) takeChanges(last bool) (lines map[string][]line.Op, waiting []func(error), like page, due bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	lines = make(map[string][]line.Op, len(h.changed))
	for name, l := range h.changed {
		if ops := l.Unsaved(); len(ops) > 0 {
			lines[name] = ops
		}
	}
	clear(h.changed)
	waiting, h.awaitStored = h.awaitStored, nil
	due, h.mustWrite = h.mustWrite, false
	snapshot := (due || len(lines) > 0) && h.journal.wantsSnapshot() || last && h.journal.since > 0
	for _, g := range h.groups {
		if g.feed != nil {
			g.feed.acks.writing = g.feed.v.Floor()
		}
		for _, v := range g.lines {
			if snapshot {
				lines[v.name] = v.Snapshot()
			}
		}
	}
	like = page{Out: h.anyOut(), Snapshot: snapshot, Ended: last, Extent: h.extentToStore(snapshot)}
	if due = due || len(lines) > 0; due {
		like.LastKey = h.lastKey.toStore(snapshot)
	}
	return lines, waiting, like, due
}

// anyOut reports whether messages are in flight, delayed, or have to be forwarded, dead-lettered or deleted. The caller holds h.mu.
func (h *Home) anyOut() bool {
	if h.movesDelayed || h.space.pending() {
		return true
	}
	for _, g := range h.groups {
		if g.forwarder != nil && g.forwarder.running {
			return true
		}
		for _, v := range g.lines {
			if v.Out() > 0 || len(v.FirstDying(1)) > 0 {
				return true
			}
		}
	}
	return false
}

func (h *Home) hasOut() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.anyOut()
}
