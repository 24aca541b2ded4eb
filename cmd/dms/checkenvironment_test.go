package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckWarnsAboutOpenTelemetryVariables(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "dms.yaml")
	if err := os.WriteFile(file, []byte("keys_folder: keys\ndata_folder: data\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := execute(t, "keys", "init", "--dir", filepath.Join(dir, "keys")); code != exitOK {
		t.Fatal(stderr)
	}
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "a=b,")
	const want = "warning: OTEL_RESOURCE_ATTRIBUTES: ignored: entry 2 is not key=value\n"
	if code, stdout, stderr := execute(t, "check", "--config", file); code != exitOK || !strings.Contains(stdout, "is valid") || !strings.Contains(stderr, want) {
		t.Errorf("exit code %d, output %q, standard error %q", code, stdout, stderr)
	}
}
