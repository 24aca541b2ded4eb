package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"

	"golang.org/x/sync/errgroup"
)

// dmsCluster is DMS with its default settings.
type dmsCluster struct {
	*cluster.Cluster
	profiles string // the folder for CPU profiles, or empty
}

func startDMS(ctx context.Context, o options) (broker, error) { return startBuild(ctx, o, 0, "") }

// startBuild starts cluster number i with a program, or with the source if binary is empty.
func startBuild(ctx context.Context, o options, i int, binary string) (broker, error) {
	wanted := cluster.Options{Network: fmt.Sprint("127.79.", i), Projects: 1, Queues: o.idleQueues + 100, Stored: 8 << 30, Binary: binary}
	if i > 0 {
		o.profiles = ""
	}
	wanted.Profiles = o.profiles != ""
	if binary == "" {
		wanted.Settings = map[string]any{"queues": map[string]any{}}
	}
	c, err := cluster.Start(ctx, wanted)
	return dmsCluster{c, o.profiles}, err
}

func (dmsCluster) name() string   { return "DMS" }
func (c dmsCluster) close() error { return c.Close() }

func (c dmsCluster) pids() (all []int) {
	for _, n := range c.Nodes {
		all = append(all, n.Process.Pid())
	}
	return all
}

func (c dmsCluster) profile(ctx context.Context, d time.Duration) (wait func() error) {
	var all errgroup.Group
	if c.profiles == "" {
		return all.Wait
	}
	for _, n := range c.Nodes {
		all.Go(func() error {
			a, err := e2e.NewClient(n.AdminURL(), "", nil).Do(ctx, http.MethodGet, fmt.Sprint("/debug/pprof/profile?seconds=", max(1, int(d.Seconds()))), "")
			if err == nil && a.Status != http.StatusOK {
				err = fmt.Errorf("read a profile: %v", a)
			}
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(c.profiles, rand.Text()+".pprof"), a.Body, 0o600)
		})
	}
	return all.Wait
}
