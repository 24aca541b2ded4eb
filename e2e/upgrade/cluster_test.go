//go:build durability

package upgrade

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"dms/e2e"
)

const (
	size = 3 // nodes

	// Each node has an address of its own, so that any port will do.
	apiPort   = 21080
	adminPort = 21090
	routePort = 21222

	stopLimit = time.Minute
)

// node is one member of a cluster, run by one build or another.
type node struct {
	name    string
	address string
	config  string // file
	proc    *e2e.Process
}

func (n *node) url() string { return fmt.Sprintf("http://%s:%d", n.address, apiPort) }

// accessKey is one that stands in the configuration.
type accessKey struct{ id, secret, project, role string }

// cluster is three nodes that are down at first, and end with the test.
type cluster struct {
	nodes [size]*node
	keys  []accessKey
}

// newCluster makes keys and configurations with the program of a build, for projects with
// a manager each, and for an operator.
func newCluster(t *testing.T, build string, projects int) *cluster {
	t.Helper()
	dir := t.TempDir()
	secrets := filepath.Join(dir, "keys")
	if out, err := exec.CommandContext(t.Context(), build, "keys", "init", "--dir", secrets).CombinedOutput(); err != nil {
		t.Fatalf("make keys: %v: %s", err, out)
	}
	c := &cluster{}
	for i := range projects {
		c.keys = append(c.keys, accessKey{fmt.Sprintf("UPGRADEKEY%d", i+1), randomHex(32), randomHex(16), "manager"})
	}
	c.keys = append(c.keys, accessKey{"UPGRADEOPERATOR", randomHex(32), c.keys[0].project, "operator"})

	type object = map[string]any
	var peers, access []object
	network := fmt.Sprintf("127.%d.%d", 1+mathrand.IntN(254), mathrand.IntN(256))
	for i := range c.nodes {
		name := fmt.Sprintf("n%d", i+1)
		c.nodes[i] = &node{name: name, address: fmt.Sprintf("%s.%d", network, i+1), config: filepath.Join(dir, name+".yaml")}
		peers = append(peers, object{"name": name, "address": fmt.Sprintf("%s:%d", c.nodes[i].address, routePort)})
	}
	for _, k := range c.keys {
		file := filepath.Join(dir, k.id)
		if err := os.WriteFile(file, []byte(k.secret), 0o600); err != nil {
			t.Fatal(err)
		}
		access = append(access, object{"id": k.id, "secret_file": file, "project": k.project, "roles": []string{k.role}})
	}
	for _, n := range c.nodes {
		at := func(port int) object { return object{"listen": fmt.Sprintf("%s:%d", n.address, port)} }
		cluster := at(routePort)
		cluster["peers"] = peers
		text, err := json.Marshal(object{ // which is YAML
			"node": n.name, "data_folder": n.name, "keys_folder": "keys",
			"api": at(apiPort), "admin": at(adminPort), "cluster": cluster,
			"disk":        object{"limit": 16 << 30, "keep_free": 64 << 20, "reserve": 1 << 20}, // sparse
			"access_keys": access,
			"monitoring":  object{"sample_every": "1s"},
			"log":         object{"level": "warn"},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(n.config, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		if err := c.all(func(n *node) error {
			if t.Failed() && n.proc != nil {
				t.Logf("what %s wrote last:\n%s", n.name, n.proc.Log())
			}
			return n.stop(context.WithoutCancel(t.Context())) // the test's own has ended
		}); err != nil {
			t.Error(err)
		}
	})
	return c
}

func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails: crypto/rand ends the process instead
	return hex.EncodeToString(b)
}

// run has a build run the node, and waits until it serves.
func (n *node) run(ctx context.Context, build string) (err error) {
	if n.proc, err = e2e.Launch(exec.Command(build, "serve", "--config", n.config), nil); err != nil {
		return err
	}
	var ended error
	err = await(ctx, e2e.StartLimit, func() error {
		select {
		case <-n.proc.Exited():
			ended = fmt.Errorf("%s ended instead of getting ready:\n%s", n.name, n.proc.Log())
			return nil
		default:
			return n.ready(ctx)
		}
	})
	return errors.Join(err, ended)
}

func (n *node) ready(ctx context.Context) error {
	url := fmt.Sprintf("http://%s:%d", n.address, adminPort)
	a, err := e2e.NewClient(url, "", &http.Transport{DisableKeepAlives: true}).Do(ctx, http.MethodGet, "/readyz", "")
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("%s says %v", n.name, a)
	}
	return err
}

// stop ends the node in order. One that is down stays so.
func (n *node) stop(ctx context.Context) error {
	if n.proc == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()
	err := n.proc.Stop(ctx)
	n.proc = nil
	return err
}

// all does something with all nodes at once.
func (c *cluster) all(what func(*node) error) error {
	var wg sync.WaitGroup
	errs := make([]error, size)
	for i, n := range c.nodes {
		wg.Go(func() { errs[i] = what(n) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// await repeats what fails until it does not, or the limit is over.
func await(ctx context.Context, limit time.Duration, what func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		last := what()
		if last == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("still after %v: %w", limit, last)
		}
	}
}
