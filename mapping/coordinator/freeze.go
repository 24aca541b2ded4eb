package coordinator

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A transfer stores messages at their destination and then settles or removes them at their source: forwarding, dead-lettering, the
// end of a delay, or a step of a redrive. A freeze lets running transfers finish. It can outlast the deduplication window, after which
// a repeated transfer would store its messages twice.

// ErrFrozen is the error of operations in a frozen project.
var ErrFrozen = errcode.Wrap(errcode.Unavailable, tenancy.ErrFrozen)

const (
	// thawCheckEvery is how often suspended work checks whether its project is still frozen.
	thawCheckEvery = 250 * time.Millisecond
	// transfersGrace is how long Drain waits for transfers. They take longer only while storage is unavailable.
	transfersGrace = 2 * jsclient.FailoverTimeout
)

func (m *Manager) frozen() bool {
	frozen, _ := m.Store.Host.Projects.Suspended(m.Store.ID)
	return frozen
}

// mayPush reports whether the project may start a request to an endpoint.
func (m *Manager) mayPush() bool {
	frozen, held := m.Store.Host.Projects.Suspended(m.Store.ID)
	return !frozen && !held
}

// awaitThaw waits while the project is frozen. It returns false if ctx ends first.
func (m *Manager) awaitThaw(ctx context.Context) bool {
	for m.frozen() {
		if !tick.Sleep(ctx, thawCheckEvery) {
			return false
		}
	}
	return true
}

// beginTransfer returns false if the project is frozen. In either case end must be called, and may be called repeatedly.
func (m *Manager) beginTransfer() (end func(), ok bool) {
	m.transfers.Add(1) // before the check, so that Drain misses none
	return sync.OnceFunc(func() { m.transfers.Add(-1) }), !m.frozen()
}

// Transfer waits while the project is frozen, and then runs one transfer.
func (m *Manager) Transfer(ctx context.Context, transfer func() error) error {
	for {
		end, ok := m.beginTransfer()
		if ok {
			defer end()
			return transfer()
		}
		if end(); !m.awaitThaw(ctx) {
			return context.Cause(ctx)
		}
	}
}

func (m *Manager) coordinators() []*Coordinator {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.all))
}

// Drain waits for the running pushes and transfers of a frozen project, and until the journals have their results.
func (m *Manager) Drain(ctx context.Context) error {
	drainRequests(ctx, m.coordinators, func(time.Duration) {})
	ctx, cancel := context.WithTimeout(ctx, transfersGrace)
	defer cancel()
	for m.transfers.Load() > 0 {
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return context.Cause(ctx)
		}
	}
	coordinators := m.coordinators()
	written := make(chan error, 2*len(coordinators)) // a coordinator that panics may report twice
	for _, c := range coordinators {
		if !c.try(func() { c.flush(func(err error) { written <- err }) }) {
			written <- errPanicked
		}
	}
	for range coordinators {
		select {
		case err := <-written:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// StopCoordinators ends the project's coordinators after their next write. Their polls seek a successor, and fail in a frozen project.
func (m *Manager) StopCoordinators() {
	for _, c := range m.coordinators() {
		c.try(c.handOverNow)
	}
}

// HoldRequest pauses the delivery of a group's dead letters while a redrive moves some of them.
type HoldRequest struct {
	Group    domain.GroupID       `json:"group"`
	Job      domain.JobID         `json:"job"`
	For      time.Duration        `json:"for"`            // 0 resumes delivery
	Redriven bool                 `json:"lane,omitempty"` // the redrive returns them to the group, and may have begun
	Moved    groupstate.SeqRanges `json:"moved,omitempty"`
	Stored   groupstate.SeqRanges `json:"stored,omitempty"` // the sequences of messages that were redriven to the group
	// Live pauses the queue's own messages instead, because it is a dead-letter queue. Moved is then ignored.
	Live bool `json:"live,omitempty"`
}

func (c *Coordinator) hold(request HoldRequest, respond func(bool, error)) {
	g := c.group(request.Group)
	buf := g.buffer(domain.Dead)
	if request.Live {
		buf = g.buffer(domain.Live)
	} else {
		if !buf.Started() {
			buf.Begin(0, 1)
		}
		buf.dropCache() // a redriven dead letter must not be delivered from the cache, or from a lagging replica
		buf.Finish(request.Moved)
	}
	now := time.Now().UnixMilli()
	g.expectRedriven(request.Stored)
	paused := buf.Hold(now, groupstate.Pause{For: string(request.Job), Until: now + request.For.Milliseconds()})
	c.changed[buf.name] = buf.State
	c.whenJournaled(func(err error) { respond(paused, err) })
	g.hasRedriven = g.hasRedriven || request.Redriven
	g.newMessages(domain.Live, domain.Dead, domain.Redriven)
}
