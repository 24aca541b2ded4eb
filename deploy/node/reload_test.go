package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/deploy/keyring"
	"dms/deploy/node"
	"dms/deploy/node/nodetest"
)

// A third-party program can embed a node and supply its own logger.
func TestNodeCanBeEmbedded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := keyring.Init(filepath.Join(dir, "keys")); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "dms.yaml")
	text := `{api: {listen: "127.0.0.1:0"}, admin: {listen: "127.0.0.1:0"}, disk: {limit: 1GiB, keep_free: 64MiB, reserve: 1MiB}, stop: {drain: 0s}}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := node.Check(file)
	if err != nil {
		t.Fatal(err)
	}
	var log nodetest.Log
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	n, err := node.New(ctx, c, slog.New(slog.NewJSONHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	go func() { ended <- n.Run(ctx, func() error { return nil }) }() // ends with the context
	nodetest.WaitWithin(t, time.Minute, "ready", func() (string, bool) { return log.String(), strings.Contains(log.String(), `"msg":"ready"`) })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A reload applies changed access keys and the log level, and logs the changes that need a restart.
func TestConfigurationReload(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := keyring.Init(filepath.Join(dir, "keys")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"first", "second"} {
		if err := keyring.NewSecret(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "dms.yaml")
	write := func(level, key, region string) {
		t.Helper()
		text := fmt.Sprintf(`
api: {listen: "127.0.0.1:0", region: %s}
admin: {listen: "127.0.0.1:0"}
disk: {limit: 1GiB, keep_free: 64MiB, reserve: 1MiB}
stop: {drain: 0s}
log: {level: %s}
access_keys: [{id: %s, secret_file: %s, project: 8f14e45fceea167a5a36dedd4bea2543, roles: [manager]}]
`, region, level, strings.ToUpper(key), key)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("info", "first", "one")
	c, err := node.Check(file)
	if err != nil {
		t.Fatal(err)
	}
	var log nodetest.Log
	again := make(chan os.Signal)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- node.Serve(ctx, file, c, &log, again, func() error { return nil }) }() // ends with the context
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	logged := func(text string) {
		t.Helper()
		nodetest.WaitWithin(t, time.Minute, text, func() (string, bool) { return log.String(), strings.Contains(log.String(), text) })
	}
	logged(`"msg":"ready"`)
	write("info", "second", "two")
	again <- syscall.SIGHUP
	logged(`"needs_restart":"api"`)
	if err := os.WriteFile(file, []byte("api: {lisen: x}"), 0o600); err != nil {
		t.Fatal(err)
	}
	again <- syscall.SIGHUP
	logged("configuration is invalid")
	write("error", "second", "one")
	again <- syscall.SIGHUP
	again <- syscall.SIGHUP // this send blocks until the previous reload has finished
	if n := strings.Count(log.String(), "configuration reloaded"); n != 1 {
		t.Errorf("with the level error the log says %d times that the configuration was read, want once before", n)
	}
}
