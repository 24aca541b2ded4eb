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
func SuperviseThree(o Options) (*OneMachine, error) {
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

func (m *OneMachine) Supervisors() []*Supervisor { return m.all }

func (m *OneMachine) Servers() (running []*Server) {
	for _, s := range m.all {
		if member := s.Server(); member != nil {
			running = append(running, member)
		}
	}
	return running
}

// Joined waits until all servers have joined the cluster. Their replicas may still lag.
func (m *OneMachine) Joined(ctx context.Context) error { return each(ctx, m.all, (*Supervisor).Joined) }

func (m *OneMachine) Ready(ctx context.Context) error { return each(ctx, m.all, (*Supervisor).Ready) }

// Restore is Supervisor.Restore for all three servers.
func (m *OneMachine) Restore(ctx context.Context, tokens map[string]string) error {
	return each(ctx, m.all, func(s *Supervisor, ctx context.Context) error { return s.Restore(ctx, tokens) })
}

func each[S any](ctx context.Context, all []S, f func(S, context.Context) error) error {
	for _, s := range all {
		if err := f(s, ctx); err != nil {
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

// SystemConn is Conn for the system account.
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
