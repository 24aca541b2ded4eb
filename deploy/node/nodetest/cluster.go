package nodetest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/keyring"
	"dms/deploy/node"
	"dms/deploy/node/servers"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit/porttest"
)

const Size = 3

const (
	startLimit = 90 * time.Second
	stopLimit  = 30 * time.Second
	// diskLimit is per server. The files are sparse, so it costs no disk.
	diskLimit = 1 << 30
)

// Cluster is three nodes or more over one set of keys, and two projects with an access key each.
type Cluster struct {
	keys   *keyring.Set
	dir    string
	access []accesskey.Key
	log    *slog.Logger

	mu      sync.Mutex
	configs []config.Config
	nodes   []*node.Node // nil while one is stopped
}

// Start runs three nodes below t.TempDir until the test ends. Options change the configuration of each before it starts.
func Start(t testing.TB, options ...func(*config.Config)) *Cluster {
	t.Helper()
	return StartNodes(t, Size, options...)
}

// StartLogged is Start with a log for all nodes.
func StartLogged(t testing.TB, log *slog.Logger, options ...func(*config.Config)) *Cluster {
	t.Helper()
	return start(t, Size, log, options)
}

// StartNodes is Start with another number of nodes. One is a cluster of one machine.
func StartNodes(t testing.TB, size int, options ...func(*config.Config)) *Cluster {
	t.Helper()
	return start(t, size, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})), options)
}

func start(t testing.TB, size int, log *slog.Logger, options []func(*config.Config)) *Cluster {
	t.Helper()
	c := &Cluster{dir: t.TempDir(), log: log, configs: make([]config.Config, size), nodes: make([]*node.Node, size)}
	keysDir := filepath.Join(c.dir, "keys")
	var err error
	if c.keys, err = keyring.LoadOrInit(keysDir); err != nil {
		t.Fatal(err)
	}
	if err := c.configure(keysDir, porttest.Addresses(t, size), options); err != nil {
		t.Fatal(err)
	}
	if err := c.startAll(t); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.stopAll(true); err != nil {
			t.Errorf("stop the nodes: %v", err)
		}
	})
	return c
}

// configure builds the configuration of every node.
func (c *Cluster) configure(keysDir string, addresses []string, options []func(*config.Config)) error {
	var peers []config.Peer
	for i, a := range addresses {
		peers = append(peers, config.Peer{Name: fmt.Sprintf("n%d", i+1), Address: a})
	}
	configured, err := c.accessKeys()
	if err != nil {
		return err
	}
	if len(peers) == 1 { // one machine has all servers
		peers[0].Name = engine.LocalName(0)
	}
	for i, p := range peers {
		o := config.Default()
		o.Tenants.Limits.Queues, o.Tenants.Limits.GroupsPerQueue = 30, 3 // low enough for tests to reach
		o.Node = p.Name
		o.DataDir = filepath.Join(c.dir, p.Name)
		o.KeysDir = keysDir
		o.API.Listen, o.Admin.Listen = "127.0.0.1:0", "127.0.0.1:0"
		if len(peers) > 1 {
			o.Cluster = config.ClusterOptions{Listen: p.Address, Peers: peers}
		}
		o.Disk.Limit, o.Disk.KeepFree, o.Disk.Reserve = diskLimit, 64<<20, 1<<20
		o.Tenants.AutoProvision = true
		o.AccessKeys = configured
		for _, change := range options {
			change(&o)
		}
		c.configs[i] = o
	}
	return nil
}

// accessKeys creates two projects with a manager's access key each.
func (c *Cluster) accessKeys() ([]config.AccessKey, error) {
	c.access = nil
	var out []config.AccessKey
	for i := range 2 {
		k := accesskey.Key{
			ID: fmt.Sprintf("TESTKEY%d", i+1), Secret: accesskey.Secret(randomHex(32)),
			Project: tenancy.ProjectID(randomHex(16)), ProjectName: fmt.Sprintf("project-%d", i+1),
			Roles: []tenancy.Role{tenancy.Manager},
		}
		path := filepath.Join(c.dir, k.ID)
		if err := os.WriteFile(path, []byte(string(k.Secret)+"\n"), 0o600); err != nil {
			return nil, err
		}
		c.access = append(c.access, k)
		out = append(out, config.AccessKey{ID: k.ID, SecretFile: path, Project: k.Project, ProjectName: k.ProjectName, Roles: k.Roles})
	}
	return out, nil
}

func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails: crypto/rand ends the process instead
	return hex.EncodeToString(b)
}

// startAll starts all nodes except away at once, since none is ready without another.
func (c *Cluster) startAll(t testing.TB, away ...int) error {
	var started []int
	for i := range c.configs {
		if slices.Contains(away, i) {
			continue
		}
		started = append(started, i)
		n, err := node.New(t.Context(), c.configs[i], c.log)
		if err != nil {
			return errors.Join(err, c.stopAll(true))
		}
		c.setNode(i, n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), startLimit)
	defer cancel()
	var wg sync.WaitGroup
	errs := make([]error, len(c.configs))
	for _, i := range started {
		n := c.Node(t, i)
		wg.Go(func() { errs[i] = n.Start(ctx) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return errors.Join(err, c.stopAll(true))
	}
	return nil
}

// stopAll stops the running nodes concurrently. With discard, their servers run until no node needs storage any more, and
// then stop without leadership transfers, which saves several seconds.
func (c *Cluster) stopAll(discard bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	var wg, usingStorage sync.WaitGroup
	usingStorage.Add(len(c.nodes))
	errs := make([]error, len(c.configs))
	for i, n := range c.nodes {
		ctx, release := ctx, sync.OnceFunc(usingStorage.Done)
		if discard {
			ctx = servers.AbortAfter(ctx, func() { release(); usingStorage.Wait() })
		}
		wg.Go(func() {
			defer release()
			if n != nil {
				errs[i] = n.Stop(ctx)
			}
		})
		c.nodes[i] = nil
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (c *Cluster) setNode(i int, n *node.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[i] = n
}

// Node returns the node i, from 0. It is an error while the node is stopped.
func (c *Cluster) Node(t testing.TB, i int) *node.Node {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[i] == nil {
		t.Fatalf("node %d is stopped", i)
	}
	return c.nodes[i]
}

func (c *Cluster) URL(t testing.TB, i int) string { t.Helper(); return c.Node(t, i).URL() }

func (c *Cluster) Server(t testing.TB, i int) *engine.Server {
	t.Helper()
	return c.Node(t, i).Members()[0]
}

// DataDir is where node i keeps its data, whether it runs or not.
func (c *Cluster) DataDir(i int) string { return c.Config(i).DataDir }

// AccessKey returns the access key of one of the two projects, i from 0.
func (c *Cluster) AccessKey(i int) accesskey.Key { return c.access[i] }

// Token seals a token that every node accepts for an hour.
func (c *Cluster) Token(t testing.TB, project tenancy.ProjectID, roles ...tenancy.Role) string {
	t.Helper()
	return c.TokenUntil(t, time.Now().Add(time.Hour), project, roles...)
}

// TokenUntil seals a token that every node accepts until the end, in whole seconds.
func (c *Cluster) TokenUntil(t testing.TB, end time.Time, project tenancy.ProjectID, roles ...tenancy.Role) string {
	t.Helper()
	sealer, err := node.NewSealer(c.keys)
	if err != nil {
		t.Fatal(err)
	}
	sealed, _, err := sealer.Seal(tenancy.Identity{
		Issuer: "test", Subject: "test", Grants: map[tenancy.ProjectID]tenancy.Grant{project: {Roles: roles}},
	}, end)
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

// Stop stops the node i in order.
func (c *Cluster) Stop(t testing.TB, i int) {
	t.Helper()
	n := c.Node(t, i)
	ctx, cancel := context.WithTimeout(t.Context(), stopLimit)
	defer cancel()
	if err := n.Stop(ctx); err != nil {
		t.Errorf("stop node %d: %v", i, err)
	}
	c.setNode(i, nil)
}

// Restart runs the node i again on its data. The API may listen on another port.
func (c *Cluster) Restart(t testing.TB, i int) {
	t.Helper()
	n, err := node.New(t.Context(), c.configs[i], c.log)
	if err != nil {
		t.Fatal(err)
	}
	c.setNode(i, n)
	ctx, cancel := context.WithTimeout(t.Context(), startLimit)
	defer cancel()
	if err := n.Start(ctx); err != nil {
		t.Fatalf("start node %d again: %v", i, err)
	}
}

func (c *Cluster) StopAll(t testing.TB) {
	t.Helper()
	if err := c.stopAll(false); err != nil {
		t.Errorf("stop the nodes: %v", err)
	}
}

// StartAll runs all nodes except those in away again on their data, at once.
func (c *Cluster) StartAll(t testing.TB, away ...int) {
	t.Helper()
	if err := c.startAll(t, away...); err != nil {
		t.Fatalf("start the nodes again: %v", err)
	}
}
