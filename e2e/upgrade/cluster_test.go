//go:build durability

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"dms/e2e/cluster"
	"dms/tenancy/base/testkit"
)

const stopLimit = time.Minute

// startCluster runs three nodes of a build until the test ends.
func startCluster(t *testing.T, build string, settings map[string]any) *cluster.Cluster {
	t.Helper()
	return startClusterWith(t, cluster.Options{Binary: build, Settings: settings})
}

func startClusterWith(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	o.Network = fmt.Sprintf("127.%d.%d", 100+rand.IntN(150), rand.IntN(256))
	o.Projects, o.Queues, o.Stored, o.Operator, o.SampleEvery = 3, 30, 1<<30, true, time.Second
	c, err := cluster.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
		defer cancel()
		if err := errors.Join(c.StopAll(ctx), c.Close()); err != nil {
			t.Error(err)
		}
	})
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The two ways in which all nodes end.
func stopAll(ctx context.Context, c *cluster.Cluster) error { return c.StopAll(ctx) }
func killAll(_ context.Context, c *cluster.Cluster) error   { return c.KillAll() }

// restartWith ends all nodes, and then starts another build on their data.
func restartWith(t *testing.T, c *cluster.Cluster, build string, end func(context.Context, *cluster.Cluster) error) {
	t.Helper()
	must(t, end(t.Context(), c))
	c.Use(build)
	_, err := c.Run(t.Context())
	must(t, err)
}

// runFirstTwo is Run without the third node.
func runFirstTwo(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	all := c.Nodes
	defer func() { c.Nodes = all }()
	c.Nodes = all[:2]
	_, err := c.Run(t.Context())
	must(t, err)
}

// customerAt calls one node for the first project.
func customerAt(t *testing.T, c *cluster.Cluster, node int) customer {
	t.Helper()
	return newCustomer(t, "http://"+c.Nodes[node].Address, c.Projects[0].ID, c.Projects[0].Token)
}

// newClusterEstate creates an estate in the first project. url is that of the first node.
func newClusterEstate(t *testing.T, c *cluster.Cluster) (e *estate, url string) {
	t.Helper()
	url = "http://" + c.Nodes[0].Address
	return newEstate(customerAt(t, c, 0), url, c.Projects[0].Key, c.Secret), url
}

func await(ctx context.Context, limit time.Duration, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return testkit.Poll(ctx, check)
}
