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
	c, err := cluster.Start(t.Context(), cluster.Options{
		Binary: build, Network: fmt.Sprintf("127.%d.%d", 100+rand.IntN(150), rand.IntN(256)),
		Projects: 3, Queues: 30, Stored: 1 << 30, Operator: true, SampleEvery: time.Second, Settings: settings,
	})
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
