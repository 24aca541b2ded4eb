//go:build compat

package celery

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/e2e/cluster"
)

// python is the interpreter that Debian's packages are for.
const python = "/usr/bin/python3"

// anyNode is a load balancer: it passes each request to the first node that answers it.
type anyNode []string

func (a anyNode) RoundTrip(r *http.Request) (answer *http.Response, err error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	for _, address := range a {
		next := r.Clone(r.Context())
		next.URL.Host, next.Body = address, io.NopCloser(bytes.NewReader(body))
		answer, err = http.DefaultTransport.RoundTrip(next)
		if err == nil && answer.StatusCode != http.StatusServiceUnavailable {
			return answer, nil
		}
	}
	return answer, err
}

// run starts Python in a process group of its own, which ends with the test. log returns what it has written.
func run(t *testing.T, env []string, args ...string) (cmd *exec.Cmd, log func() string) {
	t.Helper()
	out, err := os.CreateTemp(t.TempDir(), "log")
	if err != nil {
		t.Fatal(err)
	}
	cmd = exec.Command(python, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		_ = cmd.Wait()
		_ = out.Close()
	})
	return cmd, func() string {
		text, err := os.ReadFile(out.Name())
		return fmt.Sprintf("%s%v", text, err)
	}
}

func TestNoTaskIsLostWhenANodeDies(t *testing.T) {
	const tasks = 1000
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Options{Network: "127.78.0", Projects: 1, Queues: 10})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()
	var nodes anyNode
	for _, n := range c.Nodes {
		nodes = append(nodes, n.Address)
	}
	balancer := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.Host = "http", r.In.Host }, Transport: nodes,
	})
	defer balancer.Close()
	done := filepath.Join(t.TempDir(), "done")
	env := []string{"KEY=" + c.Projects[0].Key, "SECRET=" + c.Secret, "HOST=" + strings.TrimPrefix(balancer.URL, "http://"), "DONE=" + done, fmt.Sprint("TASKS=", tasks)}

	_, worker := run(t, env, "-m", "celery", "-A", "tasks", "worker", "--without-gossip", "--without-mingle", "--without-heartbeat", "-c", "2")
	sender, said := run(t, env, "tasks.py")
	killed := false
	for {
		text, err := os.ReadFile(done)
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		did := make(map[string]bool)
		for line := range strings.Lines(string(text)) {
			did[line] = true
		}
		if len(did) >= tasks/5 && !killed {
			if err := c.Nodes[0].Process.Kill(); err != nil { // through which all of it went so far
				t.Fatal(err)
			}
			killed = true
		}
		if len(did) == tasks {
			break
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("%d of %d tasks are done; the worker says:\n%s", len(did), tasks, worker())
		}
	}
	if err := sender.Wait(); err != nil {
		t.Errorf("the sender has failed: %v\n%s", err, said())
	}
}
