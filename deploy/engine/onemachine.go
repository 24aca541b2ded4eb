package engine

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/nats-io/nats.go"
)

// OneMachine is a cluster of three supervised servers in one process. Connections use the first running server.
type OneMachine struct {
	opts   LocalClusterOptions
	all    []*Supervisor
	failed chan error
}

// SuperviseThree starts three servers as StartThree does, and restarts them when they fail.
func SuperviseThree(o LocalClusterOptions) (*OneMachine, error) {
	for attempt := 1; ; attempt++ {
		m := &OneMachine{opts: o, all: make([]*Supervisor, replicas), failed: make(chan error, replicas)}
		err := m.start()
		if err == nil {
			return m, nil
		}
		m.Abort()
		if !errors.Is(err, ErrPortTaken) || attempt == portAttempts {
			return nil, err
		}
	}
}

func (m *OneMachine) start() error {
	c := &LocalCluster{opts: m.opts}
	if err := c.choosePorts(); err != nil {
		return err
	}
	var starts sync.WaitGroup
	errs := make([]error, replicas)
	for i := range m.all {
		o := c.options(i)
		o.onFail, o.failed = nil, m.failed // report only the failures that the supervisor cannot handle
		starts.Go(func() { m.all[i], errs[i] = Supervise(o) })
	}
	starts.Wait()
	return errors.Join(errs...)
}

// Supervisors returns the supervisor of each server.
func (m *OneMachine) Supervisors() []*Supervisor { return m.all }

// Servers returns the running servers.
func (m *OneMachine) Servers() (running []*Server) {
	for _, s := range m.all {
		if member := s.Server(); member != nil {
			running = append(running, member)
		}
	}
	return running
}

// Joined waits until all servers have joined the cluster. Unlike Ready, it does not wait for their replicas to catch
// up.
func (m *OneMachine) Joined(ctx context.Context) error {
	return m.each(func(s *Supervisor) error { return s.Joined(ctx) })
}

func (m *OneMachine) Ready(ctx context.Context) error {
	return m.each(func(s *Supervisor) error { return s.Ready(ctx) })
}

// Restore stores the NATS accounts lost in a power cut on all three servers, and restarts a server if needed. tokens maps
// the accounts' public keys to JWTs.
func (m *OneMachine) Restore(ctx context.Context, tokens map[string]string) error {
	return m.each(func(s *Supervisor) error { return s.Restore(ctx, tokens) })
}

func (m *OneMachine) each(f func(*Supervisor) error) error {
	for _, s := range m.all {
		if err := f(s); err != nil {
			return err
		}
	}
	return nil
}

// Serving returns nil if at least two of the three servers accept writes, and otherwise the reason why one does not.
func (m *OneMachine) Serving() error {
	var last error
	serving := 0
	for _, s := range m.all {
		if err := s.Serving(); err != nil {
			last = err
		} else {
			serving++
		}
	}
	if serving > replicas/2 {
		return nil
	}
	return last
}

// Failed delivers an error when a server is stuck and only a restart of the process can replace it.
func (m *OneMachine) Failed() <-chan error { return m.failed }

// InProcessConn implements nats.InProcessConnProvider.
func (m *OneMachine) InProcessConn() (net.Conn, error) {
	var errs []error
	for _, s := range m.all {
		conn, err := s.InProcessConn()
		if err == nil {
			return conn, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// Conn returns an in-process connection. It reconnects to a running server when its server stops.
func (m *OneMachine) Conn(opts ...nats.Option) (*nats.Conn, error) { return dial(m, opts) }

// SystemConn returns an in-process connection to the NATS system account. It reconnects to a running server when its server
// stops.
func (m *OneMachine) SystemConn(opts ...nats.Option) (*nats.Conn, error) {
	return dialSystem(m, m.opts.Keys, opts)
}

// Abort stops all servers concurrently. It transfers no leadership, because no server remains to take over.
func (m *OneMachine) Abort() {
	var ends sync.WaitGroup
	for _, s := range m.all {
		if s != nil {
			ends.Go(s.Abort)
		}
	}
	ends.Wait()
}
