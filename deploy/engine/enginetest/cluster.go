package enginetest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/keyring"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	maxStore    = 1 << 30 // storage limit per server in bytes; not preallocated
	waitTimeout = 60 * time.Second
)

type Cluster struct {
	local    *engine.LocalCluster
	systems  [3]*nats.Conn
	accounts [3]*accounts.Accounts
	keys     *keyring.Set
	dir      string
	remove   bool
}

func Start(t testing.TB) *Cluster { return StartCarrying(t, 0) }

// StartCarrying is like Start, but limits each server to the given number of replicated streams and consumers.
func StartCarrying(t testing.TB, assets int) *Cluster {
	t.Helper()
	c, err := open(engine.Options{Dir: t.TempDir(), MaxStore: maxStore, MaxAssets: assets})
	if err != nil {
		t.Fatalf("start cluster: %v", err)
	}
	t.Cleanup(c.Stop)
	return c
}

// OpenSized runs a cluster in a directory of its own, until Stop. bytes is each server's storage limit.
func OpenSized(bytes int64, encrypted bool) (*Cluster, error) {
	dir, err := os.MkdirTemp("", "dms-cluster-")
	if err != nil {
		return nil, fmt.Errorf("make folder of the cluster: %w", err)
	}
	c, err := open(engine.Options{Dir: dir, MaxStore: bytes, Encrypted: encrypted})
	if err != nil {
		return nil, fmt.Errorf("%w (remove folder: %w)", err, os.RemoveAll(dir))
	}
	c.remove = true
	return c, nil
}

func open(o engine.Options) (*Cluster, error) {
	set, err := keyring.LoadOrInit(filepath.Join(o.Dir, "keys"))
	if err != nil {
		return nil, err
	}
	o.Keys = set
	local, err := engine.StartThree(o)
	if err != nil {
		return nil, err
	}
	c := &Cluster{local: local, dir: o.Dir, keys: set}
	if err := c.connect(); err != nil {
		c.Stop()
		return nil, err
	}
	return c, nil
}

func (c *Cluster) connect() error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	err := c.local.Ready(ctx)
	for i := 0; i < len(c.accounts) && err == nil; i++ {
		// Each request about an account allocates a queue for its responses, by default of 512 KiB.
		if c.systems[i], err = c.local.SystemConn(i, nats.SyncQueueLen(256)); err == nil {
			c.accounts[i], err = c.newAccounts(i, fmt.Sprintf("n%d", i+1), func(o ...nats.Option) (*nats.Conn, error) { return c.local.Conn(i, o...) })
		}
	}
	if err != nil {
		return err
	}
	return c.awaitPlacement(ctx)
}

func (c *Cluster) newAccounts(i int, node string, dial func(...nats.Option) (*nats.Conn, error)) (*accounts.Accounts, error) {
	return accounts.New(accounts.Options{
		System: c.systems[i], Signing: c.keys.OperatorSigning(), Master: c.keys.Master(), Nodes: c.local.Size(), Node: node, Dial: dial,
	})
}

// awaitPlacement waits until a stream with three replicas can be placed. Servers announce their capacity shortly after they join.
func (c *Cluster) awaitPlacement(ctx context.Context) error {
	p := NewProject()
	if err := c.ProvisionVia(ctx, 0, p); err != nil {
		return err
	}
	nc, err := c.accounts[0].Connect(ctx, p.ID)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	if err := retry(ctx, func(ctx context.Context) error {
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "placed", Subjects: []string{"q.placed"}, Replicas: 3})
		return err
	}); err != nil {
		return fmt.Errorf("wait until three replicas can be placed: %w", err)
	}
	return retry(ctx, func(ctx context.Context) error {
		if err := js.DeleteStream(ctx, "placed"); !errors.Is(err, jetstream.ErrStreamNotFound) {
			return err
		}
		return nil
	})
}

// retry repeats a request until it succeeds or ctx ends. Requests can be lost while new servers close duplicate routes.
func retry(ctx context.Context, ask func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := ask(attempt)
		cancel()
		if err == nil || !tick.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// Stop stops the cluster, and removes its directory if OpenSized created it.
func (c *Cluster) Stop() {
	for i := range c.accounts {
		if c.accounts[i] != nil {
			c.accounts[i].Close()
		}
		if c.systems[i] != nil {
			c.systems[i].Close()
		}
	}
	c.local.Abort()
	if c.remove {
		os.RemoveAll(c.dir) //nolint:errcheck // a left-over temporary folder harms no test
	}
}

// NewProject returns a project with a random ID, and limits that fit the test cluster.
func NewProject() tenancy.Project {
	var b [16]byte
	rand.Read(b[:])
	limits := tenancy.DefaultLimits()
	limits.Queues, limits.GroupsPerQueue = 30, 3 // low enough for tests to reach
	limits.StoredBytes = 64 << 20
	return tenancy.Project{ID: tenancy.ProjectID(hex.EncodeToString(b[:])), Name: "test", Limits: limits}
}

func (c *Cluster) Local() *engine.LocalCluster { return c.local }

func (c *Cluster) Servers() []*engine.Server { return c.local.Servers() }

// Replicas returns the replicas of the project's streams on all running servers.
func (c *Cluster) Replicas(id tenancy.ProjectID) (all []engine.Replica, err error) {
	account, err := c.Accounts().ID(id)
	if err != nil {
		return nil, err
	}
	for _, m := range c.Servers() {
		held, err := m.ReplicasOf(account)
		if err != nil {
			return nil, err
		}
		all = append(all, held...)
	}
	return all, nil
}

func (c *Cluster) Accounts() *accounts.Accounts { return c.accounts[0] }

// AccountsVia returns the account manager that is connected to server i, counted from 0.
func (c *Cluster) AccountsVia(i int) *accounts.Accounts { return c.accounts[i] }

// ConnTCP connects to the project's account over loopback, as another process would. The caller closes the connection.
func (c *Cluster) ConnTCP(ctx context.Context, id tenancy.ProjectID) (*nats.Conn, error) {
	about, err := c.local.Server(0).Varz()
	if err != nil {
		return nil, fmt.Errorf("find the listener: %w", err)
	}
	url := fmt.Sprintf("nats://127.0.0.1:%d", about.Port)
	outside, err := c.newAccounts(0, "outside", func(o ...nats.Option) (*nats.Conn, error) { return nats.Connect(url, o...) })
	if err != nil {
		return nil, err
	}
	return outside.Connect(ctx, id)
}

// Conn provisions the project with the limits of NewProject, and connects to it through the first server until the test ends.
func (c *Cluster) Conn(t testing.TB, id tenancy.ProjectID) *nats.Conn {
	t.Helper()
	return c.ConnVia(t, 0, id)
}

func (c *Cluster) ConnVia(t testing.TB, i int, id tenancy.ProjectID) *nats.Conn {
	t.Helper()
	p := NewProject()
	p.ID = id
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := c.ProvisionVia(ctx, i, p); err != nil {
		t.Fatalf("provision project: %v", err)
	}
	nc, err := c.accounts[i].Connect(ctx, id)
	if err != nil {
		t.Fatalf("connect to project: %v", err)
	}
	t.Cleanup(nc.Close)
	return nc
}

// Kill stops server i as if its process had crashed.
func (c *Cluster) Kill(i int) { c.local.Kill(i) }

// StopServer shuts down the running server i gracefully.
func (c *Cluster) StopServer(ctx context.Context, i int) error {
	defer c.local.Kill(i) // removes the stopped server from the cluster's list
	return c.local.Server(i).Stop(ctx)
}

func (c *Cluster) Restart(t testing.TB, i int) {
	t.Helper()
	if err := c.local.Restart(i); err != nil {
		t.Fatalf("restart member %d: %v", i, err)
	}
	c.WaitReady(t)
}

func (c *Cluster) WaitReady(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := c.local.Ready(ctx); err != nil {
		t.Fatalf("wait for cluster: %v", err)
	}
}
