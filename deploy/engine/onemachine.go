package engine

import (
	"context"
	"errors"
	"net"
	"sync"

	"dms/deploy/keyring"

	"github.com/nats-io/nats.go"
)

// OneMachine is a cluster of three supervised servers in one process. Connections use the first running server.
type OneMachine struct {
	keys   *keyring.Set
	all    []*Supervisor
	failed chan error
}

// SuperviseThree starts three servers as StartThree does, and restarts them when they fail.
func SuperviseThree(o LocalClusterOptions) (*OneMachine, error) {
	m := &OneMachine{keys: o.Keys, all: make([]*Supervisor, replicas)}
	c := &LocalCluster{opts: o}
	err := c.startAll(func(i int, o Options) (err error) {
		o.onFail, o.failed = nil, c.failed // report only the failures that the supervisor cannot handle
		m.all[i], err = Supervise(o)
		return err
	}, m.Abort)
	if err != nil {
		return nil, err
	}
	m.failed = c.failed
	return m, nil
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
	return dialSystem(m, m.keys, opts)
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
