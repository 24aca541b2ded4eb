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
	"dms/tenancy/testkit"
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

func await(ctx context.Context, limit time.Duration, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return testkit.Poll(ctx, check)
}
