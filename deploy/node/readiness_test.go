package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine/enginetest"
	"dms/deploy/keyring"
)

// These tests cover the readiness status that load balancers and operators see during startup and shutdown.

// expectStartupStatus starts a node, waits until /readyz responds 503 with all the wanted texts, and stops the node.
func expectStartupStatus(t *testing.T, c config.Config, want ...string) {
	t.Helper()
	n, err := New(t.Context(), c, quiet())
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error, 1)
	go func() { started <- n.Start(t.Context()) }() // the deferred Stop ends this goroutine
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

func TestStartingNodeReportsUnreachablePeers(t *testing.T) {
	t.Parallel()
	c := loneNode(t)
	expectStartupStatus(t, c, "starting: there is no connection to n2 at "+c.Cluster.Peers[1].Address, "n3 at ")
}

func TestStartingNodeReportsRejectedPeers(t *testing.T) {
	t.Parallel()
	for reason, differ := range map[string]func(t *testing.T, second *config.Config){
		"other keys": func(t *testing.T, second *config.Config) {
			second.Node, second.KeysDir = "n2", filepath.Join(t.TempDir(), "keys")
			if err := keyring.Init(second.KeysDir); err != nil {
				t.Fatal(err)
			}
		},
		"two nodes have the name n1": func(*testing.T, *config.Config) {},
	} {
		first := loneNode(t)
		second := first
		second.Cluster.Listen, second.DataDir = first.Cluster.Peers[1].Address, t.TempDir()
		differ(t, &second)
		n, err := New(t.Context(), second, quiet())
		if err != nil {
			t.Fatal(err)
		}
		expectStartupStatus(t, first, reason)
		if err := n.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func TestAStoppingNodeServesUntilBalancersNotice(t *testing.T) {
	t.Parallel()
	c := loneNode(t)
	c.Cluster = config.Default().Cluster                       // no peers: all replicas run in this process
	c.Stop.Drain, c.Stop.Limit = 5*time.Minute, 10*time.Minute // long enough that only the test ends the drain
	n, err := New(t.Context(), c, quiet())
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- n.Run(ctx, func() error { close(ready); return nil }) }() // Run returns after stop is called below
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
	n.state.failed <- nil // ends the drain without an error
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// Readiness permits stopping the next node, so a reload must not report it during a catch-up.
func TestReloadDuringCatchUpDoesNotReportReadiness(t *testing.T) {
	t.Chdir(t.TempDir()) // socket paths must be short
	systemd, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")
	h := &host{status: new(status)}
	h.status.catchingUp.Store(true)
	n := &Node{environment: &environment{log: quiet()}}
	n.running.Store(&running{core: &core{host: h}})
	n.reload(t.Context(), "missing.yaml", new(slog.LevelVar))

	const marker = "STATUS=reloaded"
	n.notifySystemd(marker)
	first := make([]byte, 64)
	if size, _, err := systemd.ReadFrom(first); err != nil || string(first[:size]) != marker {
		t.Errorf("systemd received %q, %v", first[:size], err)
	}
}
