package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRestoreVerifiesWithoutAService(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../deploy/backup/testdata/4438fe3")); err != nil {
		t.Fatal(err)
	}
	check := func(wantCode int, want string, args ...string) {
		t.Helper()
		code, stdout, stderr := execute(t, append([]string{"restore", "--from", dir}, args...)...)
		if code != wantCode || !strings.Contains(stdout+stderr, want) {
			t.Errorf("%q: exit %d, %q, %q; want exit %d and %q", args, code, stdout, stderr, wantCode, want)
		}
	}
	check(0, "Verified", "--verify")
	check(0, "Verified", "--verify", "--queue", "orders")
	check(1, `no queue "x"`, "--verify", "--queue", "x")
	check(2, "--queue", "--rename", "x")
	check(2, "--queue", "--queue", "")
	if err := os.Truncate(filepath.Join(dir, "messages-000000"), 100); err != nil {
		t.Fatal(err)
	}
	check(1, "messages-000000", "--verify")
	check(1, "messages-000000", "--list", "--verify")
}
