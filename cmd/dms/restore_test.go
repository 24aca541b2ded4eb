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

func TestRestoreReportsMissingProjects(t *testing.T) {
	const missing = "0123456789abcdef0123456789abcdef"
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../deploy/backup/testdata/4438fe3")); err != nil {
		t.Fatal(err)
	}
	index, err := os.ReadFile(filepath.Join(dir, "backup.json"))
	if err == nil {
		partial := strings.Replace(string(index), `"format":1,`, `"format":4,"missing":[{"id":"`+missing+`","name":"noisy","error":"no leader"}],`, 1)
		err = os.WriteFile(filepath.Join(dir, "backup.json"), []byte(partial), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]int{"--list": 0, "--verify": 0, "--project " + missing: 1} {
		code, stdout, stderr := execute(t, append([]string{"restore", "--from", dir}, strings.Fields(args)...)...)
		if output := stdout + stderr; code != want || !strings.Contains(output, "incomplete") || !strings.Contains(output, missing+` ("noisy"): "no leader"`) {
			t.Errorf("%s: exit %d, want %d: %s", args, code, want, output)
		}
	}
}

func TestBackupSelectsProjectsByName(t *testing.T) {
	service(t)
	succeeds(t, "", "queue create only")
	take := "backup --url " + os.Getenv("DMS_ENDPOINT") + " --keys " + filepath.Join(filepath.Dir(os.Getenv("DMS_ID_TOKEN_FILE")), "keys")
	for _, project := range []string{"demo", os.Getenv("DMS_PROJECT_ID")} {
		dir := t.TempDir()
		succeeds(t, "Backed up 1 project to", take, "--to", dir, "--project", project)
		succeeds(t, "demo\n  queue only\n", "restore --list --from", dir)
	}
	fails(t, `the service has no project "absent"`, take, "--to", t.TempDir(), "--project", "demo", "--project", "absent")
}
