//go:build soak

package balancer

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

const network = "127.79.0"

var launched atomic.Int32

// launch starts a load balancer with a configuration of ours, in which it replaces the addresses. It ends with the test.
func launch(t *testing.T, file, frame string, replace []string, command func(path string) []string) (url string) {
	t.Helper()
	address := fmt.Sprintf("%s.%d:8000", network, 100+launched.Add(1))
	text, err := os.ReadFile(filepath.Join("../../deploy/examples/balancers", file))
	if err != nil {
		t.Fatal(err)
	}
	for i := range replace {
		replace[i] = strings.ReplaceAll(replace[i], "ADDRESS", address)
	}
	for i := 0; i < len(replace); i += 2 {
		if !strings.Contains(string(text), replace[i]) {
			t.Fatalf("%s has no %q", file, replace[i])
		}
	}
	path := filepath.Join(t.TempDir(), file)
	if err := os.WriteFile(path, fmt.Appendf(nil, frame, strings.NewReplacer(replace...).Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	args := command(path)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	if slices.Contains(replace, address) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		waitUntil(ctx, t, args[0]+" listens", func() bool {
			conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
			return err == nil && conn.Close() == nil
		})
	}
	return "http://" + address
}

// load sends and consumes through a load balancer until it is told to end.
type load struct {
	sent, failed atomic.Int64
	first        atomic.Value // what failed first
	end          chan struct{}
	work         sync.WaitGroup
}

func (l *load) repeat(ctx context.Context, do func(context.Context) (e2e.Answer, error), good func(status int) bool) {
	l.work.Go(func() {
		for {
			select {
			case <-l.end:
				return
			default:
			}
			a, err := do(ctx)
			l.sent.Add(1)
			if err != nil || !good(a.Status) {
				l.failed.Add(1)
				l.first.CompareAndSwap(nil, fmt.Sprint(time.Now().Format(time.TimeOnly), " ", a, " ", err))
			}
		}
	})
}

// Nodes are restarted one after the other, and clients do not notice.
func TestARollingRestartFailsNoRequest(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Options{Network: network, Projects: 1, Queues: 10, Drain: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()
	balancers := map[string]string{
		"HAProxy": launch(t, "haproxy.cfg", "%s", []string{":443 ssl crt /etc/haproxy/dms.pem alpn h2,http/1.1", "ADDRESS", "10.0.0.", network + "."},
			func(path string) []string { return []string{"/usr/sbin/haproxy", "-db", "-f", path} }),
		"nginx": launch(t, "nginx.conf", "daemon off; pid "+t.TempDir()+"/pid; error_log stderr; events {} http { access_log off; client_body_temp_path "+t.TempDir()+"; proxy_temp_path "+t.TempDir()+"; %s }",
			[]string{"443 ssl", "ADDRESS", "ssl_certificate     /etc/nginx/dms.pem;", "", "ssl_certificate_key /etc/nginx/dms.key;", "", "10.0.0.", network + "."},
			func(path string) []string { return []string{"/usr/sbin/nginx", "-c", path} }),
	}
	p := c.Projects[0]
	loads := make(map[string]*load)
	for name, url := range balancers {
		client := e2e.NewClient(url, p.Token, &http.Transport{MaxIdleConnsPerHost: 16})
		var queue struct{ ID string }
		var groups struct{ Groups []struct{ ID string } }
		base := "/v2/" + p.ID + "/queues"
		if err := c.Do(ctx, 0, 0, "POST", base, fmt.Sprintf(`{"name":%q}`, name), http.StatusCreated, &queue); err != nil {
			t.Fatal(err)
		}
		path := base + "/" + queue.ID
		if err := c.Do(ctx, 0, 0, "POST", path+"/groups", `{"groups":[{"name":"g"}]}`, http.StatusCreated, &groups); err != nil {
			t.Fatal(err)
		}
		l := &load{end: make(chan struct{})}
		loads[name] = l
		for range 4 {
			l.repeat(ctx, func(ctx context.Context) (e2e.Answer, error) {
				time.Sleep(5 * time.Millisecond) // requests at all times count, not many
				return client.Do(ctx, "POST", path+"/messages", `{"messages":[{"body":"x"}]}`)
			}, func(status int) bool { return status == http.StatusCreated })
		}
		l.repeat(ctx, func(ctx context.Context) (e2e.Answer, error) {
			return client.Do(ctx, "GET", path+"/groups/"+groups.Groups[0].ID+"/messages?time_wait=5&max_msgs=10", "")
		}, func(status int) bool { return status == http.StatusOK })

		// Signatures are for the host that the client has asked.
		signs := sqs.New(sqs.Options{BaseEndpoint: &url, Region: "local-1", Credentials: credentials.NewStaticCredentialsProvider(p.Key, c.Secret, "")})
		if _, err := signs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String(name)}); err != nil {
			t.Errorf("behind %s a signed request is refused: %v", name, err)
		}
	}
	for _, n := range c.Nodes {
		if err := n.Process.Stop(ctx); err != nil {
			t.Fatal(err)
		}
		n.Process = nil
		if _, err := c.Run(ctx); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // as an operator does: HAProxy takes a node back after four seconds
	}
	for name, l := range loads {
		close(l.end)
		l.work.Wait()
		t.Logf("behind %s %d of %d requests failed", name, l.failed.Load(), l.sent.Load())
		if l.failed.Load() > 0 || l.sent.Load() < 1000 {
			t.Errorf("behind %s %d of %d requests failed, first %v", name, l.failed.Load(), l.sent.Load(), l.first.Load())
		}
	}
}
