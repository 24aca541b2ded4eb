//go:build soak

package release

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dms/e2e"
	"dms/tenancy/base/testkit"
)

// run runs a program to its end, and returns what it writes.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// somebody has a command run by another user than root, in a folder that is theirs.
func somebody(cmd *exec.Cmd, folder string) *exec.Cmd {
	cmd.Dir, cmd.Env = folder, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + folder}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	return cmd
}

// newFolder makes a folder for somebody. Those of the testing package are closed to others.
func newFolder(t *testing.T) string {
	t.Helper()
	folder, err := os.MkdirTemp("", "dms-release-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(folder); err != nil {
			t.Error(err)
		}
	})
	if os.Geteuid() == 0 {
		if err := os.Chown(folder, 65534, 65534); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func await(t *testing.T, p *e2e.Process, what string, there func() bool) {
	t.Helper()
	testkit.Wait(t, func() string {
		if there() {
			return ""
		}
		select {
		case <-p.Exited():
			t.Fatalf("%s: the service has ended: %s", what, p.Log())
		default:
		}
		return what + ": " + p.Log()
	})
}

func TestAReleaseIsAllThatIsNeeded(t *testing.T) {
	source, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dist := t.TempDir()
	var sums []string
	for range 2 {
		run(t, filepath.Join(source, "deploy/package/build"), "0.1.0", dist, "amd64")
		text, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, string(text))
	}
	if sums[0] != sums[1] {
		t.Errorf("two builds differ:\n%s%s", sums[0], sums[1])
	}
	deb := filepath.Join(dist, "dms_0.1.0_amd64.deb")
	if out, err := exec.CommandContext(t.Context(), "lintian", "--fail-on", "error,warning", deb).Output(); err != nil || len(out) > 0 {
		t.Errorf("lintian: %v\n%s", err, out)
	}
	root := newFolder(t)
	run(t, "dpkg-deb", "-x", deb, root)
	if err := os.Chmod(root, 0o755); err != nil { // as a system's is
		t.Fatal(err)
	}
	binary := filepath.Join(root, "usr/bin/dms")
	t.Run("the quick start, twice", func(t *testing.T) { quickStart(t, source, binary) })
	t.Run("the chart", func(t *testing.T) { helm(t, "lint", "--strict", filepath.Join(dist, "dms_0.1.0_chart.tgz")) })
	t.Run("the manual, from an empty machine to five nodes and a restored cluster", func(t *testing.T) { rehearse(t, source, deb) })
}

func quickStart(t *testing.T, source, binary string) {
	folder := newFolder(t)
	p, err := e2e.Launch(somebody(exec.Command(binary, "dev", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"), folder), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	}()
	await(t, p, "dms dev", func() bool { _, err := os.Stat(filepath.Join(folder, ".dms/dev.env")); return err == nil })
	page, err := os.ReadFile(filepath.Join(source, "deploy/docs/guide/rest-api.md"))
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	introduction, _, _ := strings.Cut(string(page), "\n## ")
	for _, part := range strings.Split(introduction, "<!-- run -->\n```sh\n")[1:] {
		commands, _, _ := strings.Cut(part, "```")
		script.WriteString(commands)
	}
	for range 2 {
		out, err := somebody(exec.CommandContext(t.Context(), "sh", "-eu", "-c", script.String()), folder).CombinedOutput()
		if err != nil || !bytes.HasSuffix(bytes.TrimSpace(out), []byte(`{"success":1,"fail":0}`)) {
			t.Fatalf("the quick start: %v\n%s", err, out)
		}
	}
}
