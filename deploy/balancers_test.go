package deploy

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/deploy/keys"
)

// What load balancers and operators learn from a node that starts or stops.

// startBeside starts a node, and waits until it says at /readyz what is wanted.
func startBeside(t *testing.T, c Config, want ...string) {
	t.Helper()
	n, err := New(t.Context(), c, quiet())
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error, 1)
	go func() { started <- n.Start(t.Context()) }() // ends through Stop, below
	defer func() {
		if err := n.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
		<-started
	}()
	enginetest.Wait(t, func() string {
		status, body, _ := get(t, n.AdminURL()+"/readyz")
		for _, part := range want {
			if status != http.StatusServiceUnavailable || !strings.Contains(body, part) {
				return body
			}
		}
		return ""
	})
}

func TestANodeThatStartsSaysWhoIsMissing(t *testing.T) {
	t.Parallel()
	c := loneNode(t)
	startBeside(t, c, "starting: there is no connection to n2 at "+c.Cluster.Peers[1].Address, "n3 at ")
}

func TestNodesThatDoNotBelongTogetherSayWhy(t *testing.T) {
	t.Parallel()
	for why, differ := range map[string]func(t *testing.T, second *Config){
		"other keys": func(t *testing.T, second *Config) {
			second.Node, second.KeysFolder = "n2", filepath.Join(t.TempDir(), "keys")
			if err := keys.Init(second.KeysFolder); err != nil {
				t.Fatal(err)
			}
		},
		"two nodes have the name n1": func(*testing.T, *Config) {},
	} {
		first := loneNode(t)
		second := first
		second.Cluster.Listen, second.DataFolder = first.Cluster.Peers[1].Address, t.TempDir()
		differ(t, &second)
		n, err := New(t.Context(), second, quiet())
		if err != nil {
			t.Fatal(err)
		}
		startBeside(t, first, why)
		if err := n.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func TestAStoppingNodeServesUntilBalancersNotice(t *testing.T) {
	t.Parallel()
	c := loneNode(t)
	c.Cluster = Default().Cluster                              // all replicas are here
	c.Stop.Drain, c.Stop.Limit = 5*time.Minute, 10*time.Minute // the test ends the drain
	n, err := New(t.Context(), c, quiet())
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- n.Run(ctx, func() error { close(ready); return nil }) }() // ends through stop, below
	select {
	case <-ready:
	case err := <-done:
		t.Fatal(err)
	}
	stop()
	enginetest.Wait(t, func() string {
		_, body, _ := get(t, n.AdminURL()+"/readyz")
		return strings.TrimPrefix(body, "draining\n")
	})
	for range 100 {
		if status, body, _ := get(t, n.URL()+"/v1/queues"); status == http.StatusServiceUnavailable {
			t.Fatalf("the API answers %d %s, although balancers have not noticed", status, body)
		}
	}
	n.failed <- nil // ends the drain without an error
	if err := <-done; err != nil {
		t.Error(err)
	}
}
