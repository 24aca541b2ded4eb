package engine

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"dms/deploy/keyring"
	"dms/tenancy/base/testkit/porttest"
)

const waitTimeout = 60 * time.Second

func newKeys(t *testing.T) *keyring.Set {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "keys")
	if err := keyring.Init(dir); err != nil {
		t.Fatalf("make keys: %v", err)
	}
	set, err := keyring.Load(dir)
	if err != nil {
		t.Fatalf("load keys: %v", err)
	}
	return set
}

// start starts three servers, and stops them when the test ends.
func start(t *testing.T) *LocalCluster {
	t.Helper()
	return startIn(t, t.TempDir(), newKeys(t))
}

func startIn(t *testing.T, dir string, set *keyring.Set) *LocalCluster {
	t.Helper()
	cluster, err := StartThree(Options{Dir: dir, Keys: set, MaxStore: 1 << 30})
	if err != nil {
		t.Fatalf("start: %v", err)
	}
	t.Cleanup(cluster.Abort)
	return cluster
}

func waitReady(t *testing.T, cluster *LocalCluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := cluster.Ready(ctx); err != nil {
		t.Fatalf("wait until ready: %v", err)
	}
}

// wait polls condition until it returns "". On timeout it fails the test with the last result.
func wait(t *testing.T, condition func() string) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(waitTimeout); ; <-tick.C {
		problem := condition()
		if problem == "" {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("after %v still: %s", waitTimeout, problem)
		}
	}
}

// lone returns the options of a server whose peers are not running.
func lone(t *testing.T) Options {
	t.Helper()
	addrs := porttest.Addresses(t, replicas)
	return Options{
		Name: "dms-1", Dir: filepath.Join(t.TempDir(), "data"), Keys: newKeys(t),
		RouteAddr: addrs[0], Routes: addrs, MaxStore: 1 << 30,
	}
}
