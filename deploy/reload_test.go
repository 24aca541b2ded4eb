package deploy_test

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

	"dms/deploy"
	"dms/deploy/deploytest"
	"dms/deploy/keys"
)

// A program of somebody else runs a node with a log of its own.
func TestAProgramRunsANode(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	if err := keys.Init(filepath.Join(folder, "keys")); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(folder, "dms.yaml")
	text := `{api: {listen: "127.0.0.1:0"}, admin: {listen: "127.0.0.1:0"}, disk: {limit: 1GiB, keep_free: 64MiB, reserve: 1MiB}, stop: {drain: 0s}}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := deploy.Check(file)
	if err != nil {
		t.Fatal(err)
	}
	var log deploytest.Log
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- deploy.Run(ctx, c, slog.New(slog.NewJSONHandler(&log, nil))) }() // ends with the context
	deploytest.WaitWithin(t, time.Minute, "ready", func() (string, bool) { return log.String(), strings.Contains(log.String(), `"msg":"ready"`) })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A node takes changed access keys and another level of its log while it runs, and says what it cannot take.
func TestANodeReadsItsConfigurationAgain(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	if err := keys.Init(filepath.Join(folder, "keys")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"first", "second"} {
		if err := keys.NewSecret(filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(folder, "dms.yaml")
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
	c, err := deploy.Check(file)
	if err != nil {
		t.Fatal(err)
	}
	var log deploytest.Log
	again := make(chan os.Signal)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- deploy.Serve(ctx, file, c, &log, again, func() error { return nil }) }() // ends with the context
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	said := func(text string) {
		t.Helper()
		deploytest.WaitWithin(t, time.Minute, text, func() (string, bool) { return log.String(), strings.Contains(log.String(), text) })
	}
	said(`"msg":"ready"`)
	write("info", "second", "two")
	again <- syscall.SIGHUP
	said(`"needs_restart":"api"`)
	if err := os.WriteFile(file, []byte("api: {lisen: x}"), 0o600); err != nil {
		t.Fatal(err)
	}
	again <- syscall.SIGHUP
	said("configuration is invalid")
	write("error", "second", "one")
	again <- syscall.SIGHUP
	again <- syscall.SIGHUP // the first was read
	if n := strings.Count(log.String(), "configuration reloaded"); n != 1 {
		t.Errorf("with the level error the log says %d times that the configuration was read, want once before", n)
	}
}
