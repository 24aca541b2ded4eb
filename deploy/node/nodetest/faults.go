package nodetest

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/node"
	"dms/tenancy/base/testkit/porttest"

	"github.com/nats-io/nats-server/v2/server"
)

// Crash stops node i at once: it transfers no leadership, finishes no request and cuts every connection. Restart reuses its data.
func (c *Cluster) Crash(t testing.TB, i int) {
	t.Helper()
	n := c.Node(t, i)
	for _, m := range n.Members() {
		m.Abort()
	}
	// With no time left, the stop aborts every wait, and so returns an error by design.
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_ = n.Stop(ctx)
	c.setNode(i, nil)
}

func (c *Cluster) Config(i int) config.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.configs[i]
}

// Change sets something of the node i, which is stopped, for its next start.
func (c *Cluster) Change(t testing.TB, i int, f func(*config.Config)) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[i] != nil {
		t.Fatalf("node %d runs", i)
	}
	f(&c.configs[i])
}

// Lose removes all that the node i, which is stopped, has on its disk.
func (c *Cluster) Lose(t testing.TB, i int) {
	t.Helper()
	c.Change(t, i, func(o *config.Config) {
		if err := os.RemoveAll(o.DataDir); err != nil {
			t.Fatal(err)
		}
	})
}

// Replace puts a node with another name and an empty disk in the place of the stopped node i. Restart starts it.
func (c *Cluster) Replace(t testing.TB, i int, name string) {
	t.Helper()
	address := porttest.Address(t)
	c.Change(t, i, func(o *config.Config) {
		o.Node, o.DataDir = name, filepath.Join(c.dir, name)
		o.Cluster.Listen = address
		o.Cluster.Peers = slices.Clone(o.Cluster.Peers)
		o.Cluster.Peers[i] = config.Peer{Name: name, Address: address}
	})
}

// Grow turns a stopped single-machine cluster into three nodes. StartAll starts them.
func (c *Cluster) Grow(t testing.TB) {
	t.Helper()
	addresses := porttest.Addresses(t, Size)
	c.mu.Lock()
	defer c.mu.Unlock()
	one := c.configs[0]
	var peers []config.Peer
	for i, address := range addresses {
		peers = append(peers, config.Peer{Name: engine.LocalName(i), Address: address})
	}
	c.configs, c.nodes = nil, make([]*node.Node, Size)
	for _, p := range peers {
		o := one
		o.Node, o.DataDir = p.Name, filepath.Join(c.dir, "grown", p.Name)
		o.Cluster = config.ClusterOptions{Listen: p.Address, Peers: peers}
		if err := os.MkdirAll(o.DataDir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(one.DataDir, p.Name), filepath.Join(o.DataDir, "member")); err != nil {
			t.Fatal(err)
		}
		c.configs = append(c.configs, o)
	}
}

// Add configures another node, with an empty disk and all others as its peers, and returns its number. Restart starts it.
func (c *Cluster) Add(t testing.TB, name string) int {
	t.Helper()
	address := porttest.Address(t)
	c.mu.Lock()
	defer c.mu.Unlock()
	o := c.configs[0]
	o.Node, o.DataDir = name, filepath.Join(c.dir, name)
	o.Cluster.Listen = address
	o.Cluster.Peers = append(slices.Clone(o.Cluster.Peers), config.Peer{Name: name, Address: address})
	c.configs, c.nodes = append(c.configs, o), append(c.nodes, nil)
	return len(c.nodes) - 1
}

// Running returns the servers of the running nodes. Unlike the other methods, it may be called while a node stops or starts.
func (c *Cluster) Running() []*engine.Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []*engine.Server
	for _, n := range c.nodes {
		if n != nil {
			out = append(out, n.Members()...)
		}
	}
	return out
}

// Lead is a stream that a server leads, or a consumer of a stream.
type Lead struct {
	Server                    *engine.Server
	Account, Stream, Consumer string // Consumer is empty when the stream is meant
}

func (l Lead) StepDown() error {
	if l.Consumer != "" {
		return l.Server.StepDownConsumer(l.Account, l.Stream, l.Consumer)
	}
	return l.Server.StepDown(l.Account, l.Stream)
}

// Leads returns the streams and replicated consumers that each server leads. It omits servers that are starting or stopping.
func (c *Cluster) Leads() []Lead {
	var out []Lead
	for _, m := range c.Running() {
		info, err := m.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true})
		if err != nil {
			continue
		}
		for _, a := range info.AccountDetails {
			for _, s := range a.Streams {
				if m.LeadsStream(a.Id, s.Name) {
					out = append(out, Lead{Server: m, Account: a.Id, Stream: s.Name})
				}
				for _, o := range s.Consumer {
					if o.Cluster != nil && o.Cluster.RaftGroup != "" && m.LeadsConsumer(a.Id, s.Name, o.Name) {
						out = append(out, Lead{Server: m, Account: a.Id, Stream: s.Name, Consumer: o.Name})
					}
				}
			}
		}
	}
	return out
}
