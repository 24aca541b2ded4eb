//go:build soak

package release

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/e2e"
	"dms/tenancy/testkit"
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
	t.Run("the service of systemd", func(t *testing.T) { serve(t, root, binary) })
	t.Run("the unit of the follower", func(t *testing.T) {
		unit, err := os.ReadFile(filepath.Join(root, "usr/lib/systemd/system/dms-follow.service"))
		if !bytes.Contains(unit, []byte("\nExecStart=/usr/bin/dms backup --follow")) {
			t.Errorf("the unit is %s, %v", unit, err)
		}
	})
	t.Run("the container image", func(t *testing.T) { runImage(t, filepath.Join(dist, "dms_0.1.0_amd64.image.tar")) })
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

// serve runs the node as the unit does, and hears what systemd would hear.
func serve(t *testing.T, root, binary string) {
	folder := newFolder(t)
	text, err := os.ReadFile(filepath.Join(root, "etc/dms/dms.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(folder, "dms.yaml")
	text = fmt.Appendf(bytes.ReplaceAll(text, []byte("/var/lib/dms"), []byte(folder)), "api: {listen: '127.0.0.1:0'}\nadmin: {listen: '127.0.0.1:0'}\nstop: {drain: 0s}\nlog: {level: warn}\n")
	if err := os.WriteFile(file, text, 0o644); err != nil { //nolint:gosec // it has no secrets
		t.Fatal(err)
	}
	if out, err := somebody(exec.CommandContext(t.Context(), binary, "keys", "init", "--dir", filepath.Join(folder, "keys")), folder).CombinedOutput(); err != nil {
		t.Fatalf("make keys: %v\n%s", err, out)
	}
	socket := filepath.Join(folder, "notify")
	heard, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer heard.Close()
	if err := os.Chmod(socket, 0o666); err != nil { //nolint:gosec // as that of systemd is
		t.Fatal(err)
	}
	cmd := somebody(exec.Command(binary, "serve", "--config", file), folder)
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+socket)
	p, err := e2e.Launch(cmd, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.Kill(); err != nil { // it has ended, unless the test has failed
			t.Error(err)
		}
	}()
	hear := func(want string) {
		t.Helper()
		got := make([]byte, 64)
		if err := heard.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		n, err := heard.Read(got)
		if err != nil || string(got[:n]) != want {
			t.Fatalf("systemd hears %q, %v, want %s\n%s", got[:n], err, want, p.Log())
		}
	}
	hear("READY=1")
	stopped := make(chan error, 1)
	go func() { stopped <- p.Stop(t.Context()) }() // awaited below
	hear("STOPPING=1")
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}
