package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"dms/deploy/keyring"

	"github.com/nats-io/nats.go"
)

// LocalClusterOptions configures three embedded NATS servers in one process.
type LocalClusterOptions struct {
	Dir       string // parent of the servers' data directories
	Keys      *keyring.Set
	MaxStore  int64                                        // storage limit per server in bytes; 0 means a third of 65% of the disk
	MinStore  int64                                        // smallest acceptable storage limit in bytes; 0 means 256 MiB
	MaxAssets int                                          // limit on replicated streams and consumers per server; 0 means 2000
	Accounts  func(bytes int64) (map[string]string, error) // returns the JWTs of built-in accounts; see Options.Accounts

	Encrypted bool                     // enables encryption at rest; see Options.Encrypted
	Prepare   func(string, bool) error // runs before each server starts; see Options.Prepare
	Log       *slog.Logger

	CatchUpWindow            int64 // limit on bytes in flight to lagging replicas; 0 means 64 MiB
	DisableRaftOptimizations bool  // turns off fast failover and similar features; see Options
}

// LocalCluster is a three-server cluster in one process, connected over loopback. Each start picks new ports, since
// stored data identifies servers only by name.
type LocalCluster struct {
	opts   LocalClusterOptions
	failed chan error

	mu      sync.Mutex
	addrs   [replicas]string
	members [replicas]*Server // an entry is nil while its server is down
}

// portAttempts limits the startup attempts when other programs take the chosen ports.
const portAttempts = 8

// StartThree starts three servers in this process, and returns when all are listening.
func StartThree(o LocalClusterOptions) (*LocalCluster, error) {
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
	name := LocalName(i)
	var siblingDirs []string
	var peers []Peer
	for other := range replicas {
		peers = append(peers, Peer{Name: LocalName(other)})
		if other != i {
			siblingDirs = append(siblingDirs, filepath.Join(c.opts.Dir, LocalName(other)))
		}
	}
	return Options{
		Name: name, Dir: filepath.Join(c.opts.Dir, name), Keys: c.opts.Keys,
		RouteAddr: c.addrs[i], Routes: append([]string(nil), c.addrs[:]...), Peers: peers,
		MaxStore: c.opts.MaxStore, MinStore: c.opts.MinStore, MaxAssets: c.opts.MaxAssets, SharedBy: replicas, Accounts: c.opts.Accounts, Encrypted: c.opts.Encrypted, Prepare: c.opts.Prepare, Log: c.opts.Log,
		CatchUpWindow:            c.opts.CatchUpWindow,
		DisableRaftOptimizations: c.opts.DisableRaftOptimizations, siblingDirs: siblingDirs, onFail: func(err error) { offer(c.failed, err) },
	}
}

// LocalName returns the name of server i, counted from 0, in a single-process cluster.
func LocalName(i int) string { return "dms-" + strconv.Itoa(i+1) }

// Failed delivers an error for each server that stops unexpectedly.
func (c *LocalCluster) Failed() <-chan error { return c.failed }

// freeAddr picks a free loopback port below the ephemeral range, so that no outgoing connection takes it while its
// server restarts.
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
func (c *LocalCluster) Ready(ctx context.Context) error { return c.await(ctx, (*Server).Ready) }

// Joined waits until all running servers have joined the cluster. Their replicas may still lag.
func (c *LocalCluster) Joined(ctx context.Context) error { return c.await(ctx, (*Server).Joined) }

func (c *LocalCluster) await(ctx context.Context, condition func(*Server, context.Context) error) error {
	for _, m := range c.Servers() {
		if err := condition(m, ctx); err != nil {
			return err
		}
	}
	return nil
}

// Kill stops server i without transferring leadership.
func (c *LocalCluster) Kill(i int) {
	if m := c.take(i); m != nil {
		m.Abort() //nolint:errcheck // Abort logs its error; a stuck server keeps its ports
	}
}

// StopServer shuts down server i gracefully.
func (c *LocalCluster) StopServer(ctx context.Context, i int) error {
	if m := c.take(i); m != nil {
		return m.Stop(ctx)
	}
	return nil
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

// SystemConn returns an in-process connection to the NATS system account on server i. It reconnects after that server
// restarts.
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
	return openInProcess(m.server)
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
