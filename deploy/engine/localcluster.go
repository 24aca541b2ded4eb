package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/nats-io/nats.go"
)

// LocalCluster is a three-server cluster in one process, connected over loopback. Each start picks new ports.
type LocalCluster struct {
	opts   Options
	failed chan error

	mu      sync.Mutex
	addrs   [replicas]string
	members [replicas]*Server // an entry is nil while its server is down
}

// portAttempts limits the startup attempts when other programs take the chosen ports.
const portAttempts = 8

// StartThree starts three servers in this process, and returns when all are listening. o.Dir is the parent of their directories.
// The options must not name a server, its addresses or its peers.
func StartThree(o Options) (*LocalCluster, error) {
	c := &LocalCluster{opts: o}
	if err := c.startAll(func(i int, o Options) (err error) { c.members[i], err = Start(o); return err }, c.Abort); err != nil {
		return nil, err
	}
	return c, nil
}

// startAll picks ports, and calls start for the three servers concurrently. If one fails, it calls abort.
func (c *LocalCluster) startAll(start func(int, Options) error, abort func()) (err error) {
	for attempt := 1; ; attempt++ {
		c.failed = make(chan error, replicas) // without the failures of earlier attempts
		for i := range c.addrs {
			if c.addrs[i], err = freeAddr(c.addrs[:i]); err != nil {
				return err
			}
		}
		var starts sync.WaitGroup
		errs := make([]error, replicas)
		for i := range errs {
			starts.Go(func() { errs[i] = start(i, c.options(i)) })
		}
		starts.Wait()
		if err = errors.Join(errs...); err != nil {
			abort()
		}
		if !errors.Is(err, ErrPortTaken) || attempt == portAttempts {
			return err
		}
	}
}

func (c *LocalCluster) options(i int) Options {
	o := c.opts
	o.Name, o.Dir, o.SharedBy = LocalName(i), filepath.Join(c.opts.Dir, LocalName(i)), replicas
	o.RouteAddr, o.Routes = c.addrs[i], slices.Clone(c.addrs[:])
	o.onFail = func(err error) { offer(c.failed, err) }
	for other := range replicas {
		o.Peers = append(o.Peers, Peer{Name: LocalName(other)})
		if other != i {
			o.siblingDirs = append(o.siblingDirs, filepath.Join(c.opts.Dir, LocalName(other)))
		}
	}
	return o
}

// LocalName returns the name of server i, counted from 0, in a single-process cluster.
func LocalName(i int) string { return "dms-" + strconv.Itoa(i+1) }

// Failed delivers an error for each server that stops unexpectedly.
func (c *LocalCluster) Failed() <-chan error { return c.failed }

// freeAddr picks a loopback port below the ephemeral range, so that no outgoing connection takes it during a restart.
func freeAddr(taken []string) (string, error) {
	var last error
	for range 100 {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(12_000+rand.IntN(20_000)))
		if slices.Contains(taken, addr) {
			continue
		}
		if last = probePort(addr); last == nil {
			return addr, nil
		}
	}
	return "", fmt.Errorf("find a free port: %w", last)
}

// Size returns the number of servers, including stopped ones.
func (c *LocalCluster) Size() int { return replicas }

// Server returns server i, counted from 0, or nil while it is down.
func (c *LocalCluster) Server(i int) *Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members[i]
}

// Servers returns the running servers.
func (c *LocalCluster) Servers() []*Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.members[:]), func(m *Server) bool { return m == nil })
}

// Ready waits until all running servers are ready.
func (c *LocalCluster) Ready(ctx context.Context) error {
	return each(ctx, c.Servers(), (*Server).Ready)
}

// Joined waits until all running servers have joined the cluster. Their replicas may still lag.
func (c *LocalCluster) Joined(ctx context.Context) error {
	return each(ctx, c.Servers(), (*Server).Joined)
}

// Kill stops server i without transferring leadership.
func (c *LocalCluster) Kill(i int) {
	if m := c.take(i); m != nil {
		m.Abort() //nolint:errcheck // Abort logs its error; a stuck server keeps its ports
	}
}

func (c *LocalCluster) take(i int) *Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.members[i]
	c.members[i] = nil
	return m
}

// Restart starts the stopped server i again with its existing data.
func (c *LocalCluster) Restart(i int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.members[i] != nil {
		return fmt.Errorf("restart member %d: already running", i)
	}
	for attempt := 1; ; attempt++ {
		m, err := Start(c.options(i))
		if err == nil {
			c.members[i] = m
			return nil
		}
		if !errors.Is(err, ErrPortTaken) || attempt == portAttempts {
			return err
		}
		// Any free port works, because the restarted server dials its peers.
		if c.addrs[i], err = freeAddr(c.addrs[:]); err != nil {
			return err
		}
	}
}

// Conn returns an in-process connection to server i. It reconnects after that server restarts.
func (c *LocalCluster) Conn(i int, opts ...nats.Option) (*nats.Conn, error) {
	return dial(memberAt{c, i}, opts)
}

// SystemConn is Conn for the system account.
func (c *LocalCluster) SystemConn(i int, opts ...nats.Option) (*nats.Conn, error) {
	return dialSystem(memberAt{c, i}, c.opts.Keys, opts)
}

// memberAt opens in-process connections to the server that currently runs at an index of the cluster.
type memberAt struct {
	cluster *LocalCluster
	index   int
}

func (p memberAt) InProcessConn() (net.Conn, error) {
	m := p.cluster.Server(p.index)
	if m == nil {
		return nil, wrapf(ErrStopped, "member %d is down", p.index)
	}
	return m.InProcessConn()
}

// Abort stops all servers concurrently. It transfers no leadership, because no server remains to take over.
func (c *LocalCluster) Abort() {
	c.mu.Lock()
	defer c.mu.Unlock()
	var wg sync.WaitGroup
	for i, m := range c.members {
		if m != nil {
			wg.Go(func() { m.Abort() }) //nolint:errcheck // Abort logs its error, and no replacement server starts
		}
		c.members[i] = nil
	}
	wg.Wait()
}
