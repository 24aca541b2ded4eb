//go:build soak

package main

import (
	"context"
	"testing"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e/cluster"
)

// The streams of many projects are made at the same time, and the cluster's leader is slow to hear of them. A queue that a node
// has made is there all the same.
func TestTheFirstQueuesOfManyNewProjectsAreThereAtOnce(t *testing.T) {
	const projects, queues = 100, 6
	nodes, err := cluster.Start(t.Context(), cluster.Options{Network: "127.77.0", Projects: projects, Queues: queues, SleepAfter: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := nodes.Close(); err != nil {
			t.Error(err)
		}
	}()
	c := scaled{nodes}
	if _, err := load.Each(t.Context(), projects*queues, 64, func(ctx context.Context, i int) error {
		_, err := c.makeQueue(ctx, i)
		return err
	}); err != nil {
		t.Error(err)
	}
}
