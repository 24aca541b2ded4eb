package engine

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"dms/tenancy/base/tick"
)

const watchEvery = time.Second

// watch polls for failed or unresponsive storage. nats-server does not notify the embedding program, for example of a full disk.
func (m *Server) watch(ctx context.Context) {
	probe := storageProbe{probe: func() { _, _ = m.server.Jsz(nil) }} // Jsz visits every stream; only its completion matters
	var reads runawayScan
	for range tick.Every(ctx, watchEvery) {
		m.logLimiter.expire(time.Now())
		if err := m.storage(); err != nil {
			m.fail(err)
			return
		}
		silent := probe.poll()
		m.unresponsive.Store(silent >= unresponsivePolls)
		if silent == unresponsivePolls {
			m.log.LogAttrs(ctx, slog.LevelWarn, "storage is not responding")
		}
		if reads.poll(silent >= unresponsivePolls, heapSize()) {
			err := wrapf(ErrStuck, "a corrupt sequence number caused an unbounded scan")
			m.fail(errors.Join(err, m.opts.requestFullScan()))
			return
		}
	}
}

// storage fails if the server has stopped or JetStream is disabled. Call it first: some nats-server methods panic in that state.
func (m *Server) storage() error {
	switch {
	case !m.server.Running():
		return wrapf(ErrStopped, "the embedded server is not running")
	case !m.server.JetStreamEnabled():
		return wrapf(ErrStorageLost, "JetStream was disabled, usually because the disk is full or failing")
	}
	return nil
}

// Storage is unresponsive once a probe, which normally takes milliseconds, has been pending for unresponsivePolls.
const unresponsivePolls = 2

// storageProbe measures how long storage has been unresponsive. A single stuck lock eventually blocks all storage. The
// server still leads its Raft groups in that state, so no peer takes over.
type storageProbe struct {
	probe func()        // blocks until storage responds
	done  chan struct{} // closed when the current probe returns; nil before the first probe
	polls int           // number of polls since the pending probe started
}

// poll returns for how many polls the probe has been pending. If it has finished, poll starts another and returns 0.
func (s *storageProbe) poll() int {
	if s.done != nil {
		select {
		case <-s.done:
		default:
			s.polls++
			return s.polls
		}
	}
	done := make(chan struct{})
	s.done, s.polls = done, 0
	go func() { // ends when storage responds, or with the process
		defer close(done)
		s.probe()
	}()
	return 0
}
