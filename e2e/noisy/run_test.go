package noisy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dms/e2e/cluster"
)

// row is one way for a tenant to use too much.
type row struct {
	name string
	// limits are the entries of reference/limits.md that the row exceeds, as "section: first column".
	limits []string
	quota  object // of the noisy project, over defaultQuota
	quick  bool   // the row runs in the durability tier
	// restart has the nodes stop and start while the noise goes on. Rows without it are covered by the stop at the end.
	restart bool
	// noise goes to the limit and past it. What it stores, and the work that it passes to repeat, stay for the checks.
	noise func(*tenant)
}

func allRows() []row {
	return slices.Concat(memoryRows(), languageRows(), messageRows(), queueRows(), awsRows(), projectRows(), storeRows(), pushRows(), subscriberRows(), rateRows(), slotRows())
}

// These limits are lower than their defaults, which two cores cannot reach.
const (
	memoryBudget      = 256 << 20
	requestsPerSecond = 200
	bytesPerSecond    = 16 << 20
	connections       = 300
	polls             = 100
	streams           = 16
	uploadBytes       = 8 << 20
	alarms            = 20
)

const (
	operatorProject = 0
	quietProject    = 1
	rowLimit        = 10 * time.Minute // only ends a row that hangs
)

func runRows(t *testing.T, rows []row) {
	c, err := cluster.Start(t.Context(), cluster.Options{
		Network: fmt.Sprintf("127.63.%d", rand.IntN(250)), Projects: 2, Queues: 30, Operator: true, MemoryBudget: memoryBudget,
		Settings: object{
			"limits": object{
				"requests_per_second": requestsPerSecond, "bytes_per_second": bytesPerSecond, "connections_per_source": connections,
				"polls_per_project": polls, "streams_per_project": streams, "uploads_per_source": uploadBytes,
			},
			"monitoring": object{"alarms_per_project": alarms, "sample_every": "5s", "webhook_allow": []string{"http://127.0.0.1"}},
			"targets":    object{"allow": []string{"http://127.0.0.1"}},
		},
	})
	check(t, err)
	t.Cleanup(func() { check(t, c.Close()) })
	quiet := newQuietTenant(t, c)
	for i, r := range rows {
		t.Run(r.name, func(t *testing.T) { runRow(t, c, quiet, r, i) })
	}
	check(t, stopNodes(t.Context(), c))
}

func runRow(t *testing.T, c *cluster.Cluster, quiet *quietTenant, r row, number int) {
	ctx, cancel := context.WithTimeout(t.Context(), rowLimit)
	defer cancel()
	n := newTenant(ctx, t, c, r.quota, number)
	defer n.remove()
	work := quiet.start(ctx, t)
	defer work.stop()

	r.noise(n)
	work.awaitRounds()
	for node := range c.Nodes {
		work.readStatus(node)
		work.withdrawAccess(node)
	}
	work.awaitNotifications()
	check(t, c.Backup(ctx, t.TempDir()))
	work.awaitRounds()
	work.stop()

	if r.restart {
		check(t, stopNodes(ctx, c))
		_, err := c.Run(ctx)
		check(t, err)
	}
	n.stopNoise()
	n.drain()
}

// stopNodes fails unless every node exits by itself with status 0.
func stopNodes(ctx context.Context, c *cluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return c.StopAll(ctx)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
