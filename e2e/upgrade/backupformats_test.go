//go:build durability

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dms/e2e"
	"dms/e2e/cluster"
)

const backedUpDefinitions = `{"queues": [
	{"name": "orders", "queue_mode": "FIFO", "redrive_policy": "enable", "max_consume_count": 1, "groups": ["billing"]},
	{"name": "later", "groups": ["readers"]}
]}`

// Version 0.5.0 takes a backup of each earlier format, as its project uses more and more features.
func TestBackupsOfEarlierFormatsAreRestoredWhole(t *testing.T) {
	t.Parallel()
	release, folder, backups := released[deliveryRelease], t.TempDir(), make(map[int]string)
	old, endpoint, c := startSmall(t, release, folder)
	// take reports whether a new backup has the format. With format 4 the command fails.
	take := func(format int, endpoint string) error {
		backups[format] = t.TempDir()
		out, _ := exec.CommandContext(t.Context(), release, "backup", "--url", endpoint, "--keys", filepath.Join(folder, "keys"), "--to", backups[format]).CombinedOutput()
		var index struct{ Format int }
		data, err := os.ReadFile(filepath.Join(backups[format], "backup.json"))
		if err != nil || json.Unmarshal(data, &index) != nil || index.Format != format {
			return fmt.Errorf("the backup has format %d, want %d: %v: %s", index.Format, format, err, out)
		}
		return nil
	}
	mustTake := func(format int, endpoint string) {
		if err := await(t.Context(), waitLimit, func() error { return take(format, endpoint) }); err != nil {
			t.Fatal(err)
		}
	}

	c.call(nil, "POST", "/definitions", backedUpDefinitions)
	paths := c.pathsByName()
	orders := paths["orders/billing"]
	c.send(paths["orders"], "", "done", "dead", "first", "second")
	c.settle(orders, "success", c.take(1, orders+"/messages"+usual)...)
	c.settle(orders, "fail", c.take(1, orders+"/messages"+usual)...)
	c.send(paths["later"], `,"delay_time":3600000`, "delayed")
	mustTake(1, endpoint)

	// In a small project, a failed message before consumed ones is soon copied out of its queue's stream.
	jobs := "/queues/" + c.create("/queues", `{"name":"jobs","keep":"until_consumed"}`)
	workers := c.group(jobs, "workers")
	c.send(jobs, "", "copied", "a", "b", "c", "d")
	held := c.take(1, workers+"/messages"+usual)
	c.expect(false, workers+"/messages"+usual, "a", "b", "c", "d")
	c.settle(workers, "fail", held...)
	mustTake(2, endpoint)

	c.call(nil, "POST", paths["orders"]+"/groups", `{"groups":[{"name":"filtered","filter":"body == \"new\""}]}`)
	mustTake(3, endpoint)
	mustTake(4, withoutProject(t, endpoint, old.Projects[1].ID))
	c.call(nil, "POST", paths["orders"]+"/groups", `{"groups":[{"name":"paused","delivery":{"paused":true}}]}`)
	mustTake(5, endpoint)
	if err := old.Close(); err != nil {
		t.Fatal(err)
	}

	folder = t.TempDir()
	_, endpoint, c = startSmall(t, present, folder)
	for format := 1; format <= 5; format++ {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			c.t = t
			for name, path := range c.pathsByName() {
				if !strings.Contains(name, "/") {
					c.call(nil, "DELETE", path, "")
				}
			}
			p := &e2e.Process{Env: e2e.Env{Endpoint: endpoint}}
			runCLI(t, present, p, folder, "restore", "--from", backups[format])
			c.expect(false, orders+"/deadletters"+usual, "dead")
			c.send(paths["orders"], "", "new")
			c.expect(true, orders+"/messages"+usual, "first", "second", "new")
			var delayed json.RawMessage
			if c.call(&delayed, "GET", paths["later"]+"/messages?source=delayed", ""); !strings.Contains(string(delayed), `"body":"delayed"`) {
				t.Errorf("the delayed messages are %s", delayed)
			}
			if format >= 2 {
				c.expect(false, workers+"/messages"+usual, "copied")
			}
			if format >= 3 {
				c.expect(true, c.pathsByName()["orders/filtered"]+"/messages"+usual, "new")
			}
			if format >= 5 {
				paused := c.pathsByName()["orders/paused"]
				c.expect(true, paused+"/messages"+usual)
				c.call(nil, "PATCH", paused, `{"delivery":{"paused":false}}`)
				c.take(1, paused+"/messages"+usual)
			}
		})
	}
}

func TestTheBackupOfAReleaseIsRestoredWhole(t *testing.T) {
	t.Parallel()
	for name, before := range released {
		if name == firstRelease { // it has no backups
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder, backup := t.TempDir(), t.TempDir()
			p := startDev(t, before, folder)
			c := firstCustomer(t, p)
			orders := "/queues/" + c.create("/queues", `{"name":"orders","queue_mode":"FIFO","redrive_policy":"enable","max_consume_count":2}`)
			unused := "/queues/" + c.create("/queues", `{"name":"unused"}`) // hibernated from format 3 on
			billing, idle := c.group(orders, "billing"), c.group(unused, "idle")
			c.send(orders, "", "done", "dead", "in flight", "waiting")
			for _, status := range []string{"success", "fail", "fail"} {
				c.settle(billing, status, c.take(1, billing+"/messages"+usual)...)
			}
			c.take(1, billing+"/messages?ack_wait=15")
			c.send(orders, `,"delay_time":20000`, "delayed")
			if name >= movingRelease { // selects backup format 6
				c.call(nil, "POST", unused+"/groups", fmt.Sprintf(
					`{"groups":[{"name":"hook","delivery":{"paused":true},"target":{"url":%q,"secret":%q,"authorization":"Bearer token"}}]}`, p.Env.Endpoint, targetSecret))
			}
			runCLI(t, before, p, folder, "backup", "--to", backup)
			must(t, p.Stop(t.Context()))

			restore := []string{"restore", "--from", backup}
			if name > plainRelease { // its backup is encrypted, and the new cluster has other keys
				restore = append(restore, "--backup-keys", filepath.Join(folder, "keys"))
			}
			folder = t.TempDir()
			p = startDev(t, present, folder)
			runCLI(t, present, p, folder, restore...)
			c = firstCustomer(t, p)
			c.expect(false, billing+"/deadletters"+usual, "dead")
			c.expect(true, billing+"/messages"+usual, "in flight", "waiting", "delayed")
			c.send(unused, "", "new")
			c.expect(false, idle+"/messages"+usual, "new")
			var groups json.RawMessage
			if c.call(&groups, "GET", unused+"/groups", ""); strings.Contains(string(groups), `"has_authorization":true`) != (name >= movingRelease) {
				t.Errorf("the groups are %s", groups)
			}
		})
	}
}

// startSmall starts a cluster with two projects of 1 MiB, and returns a customer of the first.
func startSmall(t *testing.T, program, folder string) (_ *cluster.Cluster, endpoint string, _ customer) {
	c, err := cluster.Start(t.Context(), cluster.Options{Binary: program, Folder: folder, Network: "127.64.3", Projects: 2, Queues: 5, Stored: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	endpoint = "http://" + c.Nodes[0].Address
	return c, endpoint, newCustomer(t, endpoint, c.Projects[0].ID, c.Projects[0].Token)
}

// withoutProject returns the URL of a proxy that rejects the requests about a project.
func withoutProject(t *testing.T, endpoint, id string) string {
	target, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	next := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, id) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}
