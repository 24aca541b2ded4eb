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

	"dms/deploy/keys"

	"github.com/nats-io/nats.go"
)

// LocalClusterOptions describe three members in one process.
type LocalClusterOptions struct {
	Dir       string // each member keeps its data in a folder below
	Keys      *keys.Set
	MaxStore  int64                                        // bytes per member; 0 is a third of 65 % of the disk
	MinStore  int64                                        // as in Options
	MaxAssets int                                          // as in Options
	Accounts  func(bytes int64) (map[string]string, error) // as in Options

	Encrypted bool                     // as in Options
	Prepare   func(string, bool) error // as in Options
	Log       *slog.Logger

	CatchUpWindow            int64 // as in Options
	DisableRaftOptimizations bool  // as in Options
}

// LocalCluster is a whole cluster in one process. Its members talk over loopback ports. Each start
// chooses new ports, because the data knows members by name only.
type LocalCluster struct {
	opts   LocalClusterOptions
	failed chan error

	mu      sync.Mutex
	addrs   [replicas]string
	members [replicas]*Member // nil while one is down
}

// portAttempts is how often a start is tried if other programs take its ports.
const portAttempts = 8

// StartThree runs three members and returns when all listen.
func StartThree(o LocalClusterOptions) (*LocalCluster, error) {
	for attempt := 1; ; attempt++ {
		// A new one each time, so that failures of an earlier attempt are forgotten.
		c := &LocalCluster{opts: o, failed: make(chan error, replicas)}
		err := c.start()
		if err == nil {
			return c, nil
		}
		if !errors.Is(err, ErrPortTaken) || attempt == portAttempts {
			return nil, err
		}
	}
}

func (c *LocalCluster) start() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.choosePorts(); err != nil {
		return err
	}
	var wg sync.WaitGroup
	errs := make([]error, replicas)
	for i := range replicas {
		options := c.options(i)
		wg.Go(func() { c.members[i], errs[i] = Start(options) })
	}
	wg.Wait()
	err := errors.Join(errs...)
	if err != nil {
		c.abortLocked()
	}
	return err
}

func (c *LocalCluster) choosePorts() (err error) {
	for i := range c.addrs {
		if c.addrs[i], err = freeAddr(c.addrs[:i]); err != nil {
			return err
		}
	}
	return nil
}

func (c *LocalCluster) options(i int) Options {
	name := LocalName(i)
	var beside []string
	var peers []Peer
	for other := range replicas {
		peers = append(peers, Peer{Name: LocalName(other)})
		if other != i {
			beside = append(beside, filepath.Join(c.opts.Dir, LocalName(other)))
		}
	}
	return Options{
		Name: name, Dir: filepath.Join(c.opts.Dir, name), Keys: c.opts.Keys,
		RouteAddr: c.addrs[i], Routes: append([]string(nil), c.addrs[:]...), Peers: peers,
		MaxStore: c.opts.MaxStore, MinStore: c.opts.MinStore, MaxAssets: c.opts.MaxAssets, SharedBy: replicas, Accounts: c.opts.Accounts, Encrypted: c.opts.Encrypted, Prepare: c.opts.Prepare, Log: c.opts.Log,
		CatchUpWindow:            c.opts.CatchUpWindow,
		DisableRaftOptimizations: c.opts.DisableRaftOptimizations, beside: beside, onFail: c.fail,
	}
}

// LocalName is the name of the member i, from 0, of every local cluster.
func LocalName(i int) string { return "dms-" + strconv.Itoa(i+1) }

func (c *LocalCluster) fail(err error) {
	select {
	case c.failed <- err:
	default: // nobody listens, and what there is suffices
	}
}

// Failed yields an error for each member that fails by itself.
func (c *LocalCluster) Failed() <-chan error { return c.failed }

// freeAddr picks a loopback port that the system does not use for outgoing connections. So a member
// that restarts finds its port free.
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

// Size returns the number of members, running or not.
func (c *LocalCluster) Size() int { return replicas }

// Member returns the member i, from 0, or nil while it is down.
func (c *LocalCluster) Member(i int) *Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members[i]
}

// Members returns the members that run.
func (c *LocalCluster) Members() []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []*Member
	for _, m := range c.members {
		if m != nil {
			out = append(out, m)
		}
	}
	return out
}

// Ready waits until all running members are ready.
func (c *LocalCluster) Ready(ctx context.Context) error { return c.await(ctx, (*Member).Ready) }

// Joined is Ready for Member.Joined.
func (c *LocalCluster) Joined(ctx context.Context) error { return c.await(ctx, (*Member).Joined) }

func (c *LocalCluster) await(ctx context.Context, condition func(*Member, context.Context) error) error {
	for _, m := range c.Members() {
		if err := condition(m, ctx); err != nil {
			return err
		}
	}
	return nil
}

// Kill stops the member i without handing over its leads.
func (c *LocalCluster) Kill(i int) {
	if m := c.take(i); m != nil {
		m.Abort() //nolint:errcheck // it is logged, and the ports stay taken
	}
}

// StopMember stops the member i in order.
func (c *LocalCluster) StopMember(ctx context.Context, i int) error {
	if m := c.take(i); m != nil {
		return m.Stop(ctx)
	}
	return nil
}

func (c *LocalCluster) take(i int) *Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.members[i]
	c.members[i] = nil
	return m
}

// Restart runs the member i again on its data.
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
		// Another port will do, because this member connects to its peers.
		if c.addrs[i], err = freeAddr(c.addrs[:]); err != nil {
			return err
		}
	}
}

// Conn returns a connection through the member i. It connects again after the member has restarted.
func (c *LocalCluster) Conn(i int, opts ...nats.Option) (*nats.Conn, error) {
	return dial(memberAt{c, i}, opts)
}

// SystemConn is Conn with the credentials of the system account.
func (c *LocalCluster) SystemConn(i int, opts ...nats.Option) (*nats.Conn, error) {
	return dialSystem(memberAt{c, i}, c.opts.Keys, opts)
}

// memberAt connects through the member that runs there at the time.
type memberAt struct {
	cluster *LocalCluster
	index   int
}

func (p memberAt) InProcessConn() (net.Conn, error) {
	m := p.cluster.Member(p.index)
	if m == nil {
		return nil, refuse(ErrStopped, "member %d is down", p.index)
	}
	return openInProcess(m.server)
}

// Abort stops all members at once. It hands over no leads, because no member is left to take them.
func (c *LocalCluster) Abort() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abortLocked()
}

func (c *LocalCluster) abortLocked() {
	var wg sync.WaitGroup
	for i, m := range c.members {
		if m != nil {
			wg.Go(func() { m.Abort() }) //nolint:errcheck // it is logged, and no other member starts
		}
		c.members[i] = nil
	}
	wg.Wait()
}
