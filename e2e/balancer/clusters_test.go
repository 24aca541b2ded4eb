//go:build soak

package balancer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/e2e"
	"dms/tenancy/base/testkit"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// A project goes from one cluster to another while its applications send and consume, by the commands of multiple-clusters.md.
func TestAProjectMovesToAnotherCluster(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	folder := t.TempDir()
	build, err := e2e.Build(ctx, folder)
	if err != nil {
		t.Fatal(err)
	}
	dms := func(args ...string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, build, args...)
		cmd.Dir = folder
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("dms %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	dms("keys", "init", "--dir", "keys")
	const project, secret = "0000000000000000000000000000000a", "of-this-test-alone-0123456789"
	write := func(name, text string) string {
		t.Helper()
		path := filepath.Join(folder, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("secret", secret)
	for i, name := range []string{"east", "west"} {
		config := write(name+".yaml", fmt.Sprintf(`
data_folder: %[1]s
keys_folder: keys
api: {listen: '127.79.%[2]d.1:8080'}
admin: {listen: '127.79.%[2]d.1:9090'}
access_keys: [{id: K, secret_file: secret, project: %[3]s, roles: [manager]}]
stop: {drain: 0s}
disk: {limit: 68719476736, keep_free: 67108864, reserve: 1048576}
`, name, i+1, project))
		p, err := e2e.Launch(exec.Command(build, "serve", "--config", config), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := p.Stop(context.WithoutCancel(ctx)); err != nil {
				t.Error(err)
			}
		})
		waitUntil(ctx, t, name+" is ready", func() bool {
			select {
			case <-p.Exited():
				t.Fatal(p.Log())
			default:
			}
			a, err := e2e.NewClient(fmt.Sprintf("http://127.79.%d.1:9090", i+1), "", nil).Do(ctx, "GET", "/readyz", "")
			return err == nil && a.Status == http.StatusOK
		})
	}

	const host = "payments.dms.example.org"
	routes := write("clusters.map", host+" east\n")
	socket := filepath.Join(folder, "admin.sock")
	replace := []string{":443 ssl crt /etc/haproxy/dms.pem alpn h2,http/1.1", "ADDRESS", "/etc/haproxy/clusters.map", routes, "10.1.0.", "127.79.1.", "10.2.0.", "127.79.2."}
	// Each cluster has only its first node. HAProxy would use the others until their first check, and then abort those requests.
	for _, absent := range []string{"e2", "e3", "w2", "w3"} {
		replace = append(replace, "server "+absent, "# server "+absent)
	}
	address := strings.TrimPrefix(launch(t, "clusters.cfg", "%s", append(replace, "/run/haproxy/admin.sock", socket),
		func(path string) []string { return []string{"/usr/sbin/haproxy", "-db", "-f", path} }), "http://")
	tell := func(cluster string) {
		t.Helper()
		c, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := fmt.Fprintf(c, "set map %s %s %s\n", routes, host, cluster); err != nil {
			t.Fatal(err)
		}
		answer := make([]byte, 1000)
		if n, _ := c.Read(answer); strings.TrimSpace(string(answer[:n])) != "" {
			t.Fatalf("HAProxy says %s", answer[:n])
		}
	}
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", address)
	}}
	defer transport.CloseIdleConnections()
	var signIn e2e.Answer
	waitUntil(ctx, t, "HAProxy takes the cluster", func() bool {
		signIn, err = e2e.NewClient("http://"+host, "", transport).Do(ctx, "POST", "/v3/auth/tokens",
			`{"auth":{"identity":{"methods":["application_credential"],"application_credential":{"id":"K","secret":"`+secret+`"}}}}`)
		return err == nil && signIn.Status == http.StatusCreated
	})
	client := e2e.NewClient("http://"+host, signIn.Header.Get("X-Subject-Token"), transport)
	base := "/v2/" + project + "/queues"
	call := func(method, path, body string, into any) {
		t.Helper()
		a, err := client.Do(ctx, method, path, body)
		if err != nil || a.Status/100 != 2 {
			t.Fatal(method, path, a, err)
		}
		if err := json.Unmarshal(a.Body, into); err != nil {
			t.Fatal(err)
		}
	}
	var queue struct{ ID string }
	call("POST", base, `{"name":"orders"}`, &queue)
	var groups struct{ Groups []struct{ ID string } }
	call("POST", base+"/"+queue.ID+"/groups", `{"groups":[{"name":"g"}]}`, &groups)

	var made struct{ ID, Secret string } // which only the old cluster knows
	call("POST", "/v2/"+project+"/access-keys", `{"roles":["manager"]}`, &made)

	// A sender goes on until the other cluster has taken some.
	var mu sync.Mutex
	sent := make(map[string]bool)
	count := func() int { mu.Lock(); defer mu.Unlock(); return len(sent) }
	refused := make(chan struct{})
	end := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		first := sync.OnceFunc(func() { close(refused) })
		for i := 0; ; i++ {
			select {
			case <-end:
				return
			case <-time.After(2 * time.Millisecond): // of messages there are to be enough, not many
			}
			body := fmt.Sprint("m", i)
			a, err := client.Do(ctx, "POST", base+"/"+queue.ID+"/messages", `{"messages":[{"body":"`+body+`"}]}`)
			switch {
			case err == nil && a.Status == http.StatusCreated:
				mu.Lock()
				sent[body] = true
				mu.Unlock()
			case err == nil && a.Status == http.StatusServiceUnavailable && a.Header.Get("Retry-After") != "":
				first()
			default:
				t.Error("a sender got", a, err)
				return
			}
		}
	})
	stop := sync.OnceFunc(func() { close(end); work.Wait() })
	defer stop()
	waitUntil(ctx, t, "there are messages", func() bool { return count() > 100 })
	dms("project", "move", project, "--from-url", "http://127.79.1.1:8080", "--to-url", "http://127.79.2.1:8080", "--keys", "keys", "--via", ".")
	<-refused // by the frozen source
	before := count()
	tell("west")
	waitUntil(ctx, t, "the other cluster takes messages", func() bool { return count() > before+100 })
	stop()

	got := make(map[string]bool)
	for len(got) < len(sent) {
		var taken []struct {
			Message struct{ Body string }
			Handler string
		}
		path := base + "/" + queue.ID + "/groups/" + groups.Groups[0].ID
		call("GET", path+"/messages?max_msgs=10&time_wait=3", "", &taken)
		if len(taken) == 0 {
			t.Fatalf("%d of %d messages came", len(got), len(sent))
		}
		for _, m := range taken {
			if !sent[m.Message.Body] || got[m.Message.Body] {
				t.Errorf("%q came, which nobody sent, or twice", m.Message.Body)
			}
			got[m.Message.Body] = true
			call("POST", path+"/ack", `{"message":[{"handler":"`+m.Handler+`","status":"success"}]}`, new(json.RawMessage))
		}
	}
	endpoint := "http://" + host
	signs := sqs.New(sqs.Options{
		BaseEndpoint: &endpoint, Region: "local-1", HTTPClient: &http.Client{CheckRedirect: testkit.NoRedirect, Transport: transport},
		Credentials: credentials.NewStaticCredentialsProvider(made.ID, made.Secret, ""),
	})
	if _, err := signs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String("orders")}); err != nil {
		t.Errorf("an access key did not come along: %v", err)
	}
	t.Logf("%d messages were sent before the move, %d in all, and each came once", before, len(sent))
}

func waitUntil(ctx context.Context, t *testing.T, what string, holds func() bool) {
	t.Helper()
	if err := testkit.Poll(ctx, func() error {
		if !holds() {
			return errors.New("waiting until " + what)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}
