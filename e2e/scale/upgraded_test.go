//go:build soak

package main

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e/cluster"
)

// No queue of the first release has been idle for long enough to sleep. New ones need no stream all the same, or the cluster would
// be full with 1,900.
func TestAnUpgradedClusterWithManyQueuesMakesNewOnesAsleep(t *testing.T) {
	const projects, old = 3, 520
	folder := t.TempDir()
	c, err := cluster.Start(t.Context(), cluster.Options{Folder: folder, Network: "127.77.0", Projects: projects, Queues: perProject, SleepAfter: time.Hour, First: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()
	// hasStream makes a queue, and reports whether a node stores a stream for it.
	hasStream := func(ctx context.Context, i int) (bool, error) {
		var q struct{ ID string }
		p := i % projects
		if err := c.Do(ctx, 0, p, http.MethodPost, "/v2/"+c.Projects[p].ID+"/queues", fmt.Sprintf(`{"name":"q%d"}`, i), http.StatusCreated, &q); err != nil {
			return false, err
		}
		found, err := filepath.Glob(filepath.Join(folder, "n*/member/store/jetstream/*/streams/q_"+strings.ReplaceAll(q.ID, "-", "")+"*"))
		return len(found) > 0, err
	}
	if _, err := load.Each(t.Context(), old, 4, func(ctx context.Context, i int) error {
		has, err := hasStream(ctx, i)
		if err == nil && !has {
			err = fmt.Errorf("the stream of queue %d of the first release is not found", i)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Upgrade(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i := old; i < projects*perProject; i++ {
		has, err := hasStream(t.Context(), i)
		if err != nil {
			t.Fatal(err)
		}
		if !has {
			t.Logf("%d queues were made with a stream before", i-old)
			return
		}
	}
	t.Error("all new queues have a stream")
}
