package mapping

import (
	"context"
	"time"

	"dms/mapping/coordinator"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// Once Options.Suspended reports a project as frozen, it gets no new writer, coordinator, push or transfer. Its running work is then
// ended in two steps, and all nodes should finish the first before any begins the second: a transfer can need another node's coordinator.

// endsTransfer marks the context of a call that a frozen project still admits, because DrainProject waits for it.
type endsTransfer struct{}

// writersGrace is how long CloseProject lets running requests finish.
const writersGrace = 5 * time.Second

// DrainProject waits for the running pushes and transfers of a frozen project on this node, and journals their results.
func (b *Broker) DrainProject(ctx context.Context, id tenancy.ProjectID) error {
	if s := b.existingSession(id); s != nil && s.opened() {
		return s.coordinators.Drain(ctx)
	}
	return nil
}

// CloseProject ends a frozen project's coordinators, polls and connection on this node, which then confirms no change of it.
func (b *Broker) CloseProject(ctx context.Context, id tenancy.ProjectID) {
	s := b.existingSession(id)
	if s == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, writersGrace)
	defer cancel()
	s.idlePolls.WakeAll()
	for s.coordinators.StopCoordinators(); b.hasWriters(s) && tick.Sleep(ctx, jsclient.FirstPause); {
		s.coordinators.StopCoordinators() // one may have been opening
	}
	b.mu.Lock()
	if b.sessions[id] == s {
		delete(b.sessions, id)
	}
	b.mu.Unlock()
	s.store.Stop(coordinator.ErrFrozen)
	s.close()
}

// ResumeProject opens a project on this node, which resumes its jobs and the queues with pending work.
func (b *Broker) ResumeProject(ctx context.Context, id tenancy.ProjectID) error {
	_, release, err := b.session(ctx, id)
	if err == nil {
		release()
	}
	return err
}

func (b *Broker) existingSession(id tenancy.ProjectID) *session {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.sessions[id]
}

func (b *Broker) hasWriters(s *session) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return s.writers > 0
}
