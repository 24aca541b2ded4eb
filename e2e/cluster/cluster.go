package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"dms/e2e"
)

// Size is how many nodes there are, unless the options say otherwise.
const Size = 3

const (
	startLimit = 5 * time.Minute
	apiPort    = 8080
	adminPort  = 9090
	routePort  = 6222
)

// Options say what the cluster is like.
type Options struct {
	Folder   string // for the data, which then stay; "" is one that is removed in the end
	Network  string // of the addresses, such as 127.77.0
	Nodes    int    // 0 is Size
	Projects int
	Queues   int           // that each project may have
	Stored   int           // bytes that each project may have stored; 0 is 64 MiB
	Drain    time.Duration // for which a stopping node still serves
	// SleepAfter is after which time queues sleep that nobody uses; 0 is never.
	SleepAfter time.Duration
	// First has the nodes run the first release, until Upgrade.
	First bool
	// Binary, if set, is the program that the nodes run. They then get only settings that every release knows.
	Binary string
	// Operator gives the key of the first project the operator role, too.
	Operator bool
	// SampleEvery is the interval of queue statistics; 0 is the default.
	SampleEvery time.Duration
	// MemoryBudget is memory.budget of each node, in bytes; 0 is the default.
	MemoryBudget int64
	// Profiles sets admin.pprof.
	Profiles bool
	// Settings are further sections of each node's configuration. They replace the sections of the same name.
	Settings map[string]any
	// StartLimit is how long nodes may take to become ready; 0 is five minutes.
	StartLimit time.Duration
	// Launch, if set, replaces e2e.Launch at each start of a node.
	Launch func(node int, cmd *exec.Cmd) (*e2e.Process, error)
}

// Cluster is processes on addresses of the loopback network.
type Cluster struct {
	Nodes    []*Node
	Projects []Project
	Secret   string // of all access keys
	options  Options
	folder   string
	build    string
	client   *http.Transport
	temp     bool
}

// Node is one of them.
type Node struct {
	Address       string // of the API
	Process       *e2e.Process
	name, config  string
	admin, routes string
}

// Project has an access key, and a token for it.
type Project struct{ ID, Key, Token string }

// Start starts a cluster. The caller closes it.
func Start(ctx context.Context, o Options) (c *Cluster, err error) {
	c = &Cluster{options: o, Nodes: make([]*Node, cmp.Or(o.Nodes, Size)), folder: o.Folder, client: &http.Transport{MaxIdleConnsPerHost: 512}}
	if c.folder == "" {
		if c.folder, err = os.MkdirTemp("", "dms-cluster-"); err != nil {
			return nil, err
		}
		c.temp = true
	}
	switch {
	case o.Binary != "":
		c.build = o.Binary
	case o.First:
		c.build, err = e2e.BuildRelease(ctx, e2e.FirstRelease)
	default:
		c.build, err = e2e.Build(ctx, c.folder)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	secret := make([]byte, 32)
	rand.Read(secret) // never fails: crypto/rand ends the process instead
	c.Secret = hex.EncodeToString(secret)
	if err := c.makeKeys(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if err := c.configure(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if _, err := c.Run(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	for i := range c.Projects {
		if c.Projects[i].Token, err = c.SignIn(ctx, i); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// Upgrade stops the nodes, and starts them as this version. It returns how long it took until all were ready.
func (c *Cluster) Upgrade(ctx context.Context) (took time.Duration, err error) {
	if c.build, err = e2e.Build(ctx, c.folder); err != nil {
		return 0, err
	}
	if err := c.StopAll(ctx); err != nil {
		return 0, err
	}
	c.options.First = false
	if err := c.configure(); err != nil {
		return 0, err
	}
	return c.Run(ctx)
}

// makeKeys makes the keys of the cluster, and projects that have one each. It reuses those of an earlier run in the folder.
func (c *Cluster) makeKeys() error {
	for i := range c.options.Projects {
		c.Projects = append(c.Projects, Project{ID: fmt.Sprintf("%032x", i+1), Key: fmt.Sprintf("TESTKEY%d", i+1)})
	}
	secretFile := filepath.Join(c.folder, "secret")
	if secret, err := os.ReadFile(secretFile); err == nil {
		c.Secret = string(secret)
		return nil
	}
	if out, err := exec.Command(c.build, "keys", "init", "--dir", filepath.Join(c.folder, "keys")).CombinedOutput(); err != nil {
		return fmt.Errorf("make keys: %w: %s", err, out)
	}
	return os.WriteFile(secretFile, []byte(c.Secret), 0o600)
}

// configure writes the configurations of the nodes, which are down.
func (c *Cluster) configure() error {
	type object = map[string]any
	o := c.options
	var access, peers []object
	for _, p := range c.Projects {
		access = append(access, object{"id": p.Key, "secret_file": "secret", "project": p.ID, "roles": []string{"manager"}})
	}
	if o.Operator {
		access[0]["roles"] = []string{"manager", "operator"}
	}
	for i := range c.Nodes {
		at := func(port int) string { return fmt.Sprintf("%s.%d:%d", o.Network, i+1, port) }
		n := &Node{name: fmt.Sprintf("n%d", i+1), Address: at(apiPort), admin: at(adminPort), routes: at(routePort)}
		c.Nodes[i] = n
		peers = append(peers, object{"name": n.name, "address": n.routes})
	}
	for _, n := range c.Nodes {
		at := func(address string) object { return object{"listen": address} }
		members := at(n.routes)
		members["peers"] = peers
		config := object{
			"node": n.name, "data_folder": n.name, "keys_folder": "keys",
			"api": at(n.Address), "admin": at(n.admin), "cluster": members, "access_keys": access,
			"disk":    object{"limit": max(64<<30, 2*o.Projects*o.Stored), "keep_free": 64 << 20, "reserve": 1 << 20}, // sparse
			"tenants": object{"limits": object{"queues": o.Queues, "stored": cmp.Or(o.Stored, 64<<20)}},
			"limits":  object{"requests_per_second": 0},
			"log":     object{"level": "warn"},
		}
		if o.MemoryBudget > 0 {
			config["memory"] = object{"budget": o.MemoryBudget}
		}
		if o.Profiles {
			config["admin"] = object{"listen": n.admin, "pprof": true}
		}
		if o.SampleEvery > 0 {
			config["monitoring"] = object{"sample_every": o.SampleEvery.String()}
		}
		if !o.First && o.Binary == "" { // it refuses settings that it does not know
			config["queues"], config["stop"] = object{"sleep_after": o.SleepAfter.String()}, object{"drain": o.Drain.String()}
		}
		maps.Copy(config, o.Settings)
		text, err := json.Marshal(config) // which is YAML
		if err != nil {
			return err
		}
		n.config = filepath.Join(c.folder, n.name+".yaml")
		if err := os.WriteFile(n.config, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// AdminURL is where the node tells its metrics.
func (n *Node) AdminURL() string { return "http://" + n.admin }

// Run starts the nodes that are down, and returns how long it took until all were ready.
func (c *Cluster) Run(ctx context.Context) (took time.Duration, err error) {
	begin := time.Now()
	if err := c.Launch(); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.options.StartLimit, startLimit))
	defer cancel()
	for _, n := range c.Nodes {
		for {
			a, err := e2e.NewClient("http://"+n.admin, "", c.client).Do(ctx, http.MethodGet, "/readyz", "")
			if err == nil && a.Status == http.StatusOK {
				break
			}
			select {
			case <-n.Process.Exited():
				return 0, fmt.Errorf("%s has ended: %s", n.name, n.Process.Log())
			case <-ctx.Done():
				return 0, fmt.Errorf("%s is not ready: %v, %w", n.name, a, err)
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
	return time.Since(begin), nil
}

// Launch starts the nodes that are down, and does not wait for them.
func (c *Cluster) Launch() (err error) {
	for i, n := range c.Nodes {
		if n.Process == nil {
			if n.Process, err = c.launch(i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Cluster) launch(node int) (*e2e.Process, error) {
	cmd := exec.Command(c.build, "serve", "--config", c.Nodes[node].config)
	if c.options.Launch != nil {
		return c.options.Launch(node, cmd)
	}
	return e2e.Launch(cmd, os.Stderr)
}

// Use selects the program with which Run starts nodes.
func (c *Cluster) Use(binary string) { c.build = binary }

// Replace shuts a node down gracefully and restarts it with another program, which Run uses from then on.
func (c *Cluster) Replace(ctx context.Context, node int, binary string) error {
	n := c.Nodes[node]
	if err := n.Process.Stop(ctx); err != nil {
		return err
	}
	n.Process, c.build = nil, binary
	_, err := c.Run(ctx)
	return err
}

// Kill ends a node with SIGKILL. Run starts it again.
func (c *Cluster) Kill(node int) error {
	n := c.Nodes[node]
	if err := n.Process.Kill(); err != nil {
		return err
	}
	n.Process = nil
	return nil
}

// RestartAll ends all nodes as a power cut does, and starts them.
func (c *Cluster) RestartAll(ctx context.Context) (time.Duration, error) {
	if err := c.KillAll(); err != nil {
		return 0, err
	}
	return c.Run(ctx)
}

// KillAll ends all nodes with SIGKILL.
func (c *Cluster) KillAll() error {
	for node := range c.Nodes {
		if err := c.Kill(node); err != nil {
			return err
		}
	}
	return nil
}

// LoseDisk kills a node and deletes its data. Run starts it again.
func (c *Cluster) LoseDisk(node int) error {
	if err := c.Kill(node); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(c.folder, c.Nodes[node].name))
}

// StopAll ends all nodes as an operator does.
func (c *Cluster) StopAll(ctx context.Context) error {
	errs := make([]error, len(c.Nodes))
	var all sync.WaitGroup
	for i, n := range c.Nodes {
		if n.Process != nil {
			all.Go(func() { errs[i] = n.Process.Stop(ctx) })
		}
	}
	all.Wait()
	for _, n := range c.Nodes {
		n.Process = nil
	}
	return errors.Join(errs...)
}

// Close ends the cluster.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.Nodes {
		if n != nil && n.Process != nil {
			errs = append(errs, n.Process.Kill())
		}
	}
	if c.temp {
		errs = append(errs, os.RemoveAll(c.folder))
	}
	return errors.Join(errs...)
}

// At returns a client for a project that calls one node.
func (c *Cluster) At(node, project int) *e2e.Client {
	return e2e.NewClient("http://"+c.Nodes[node].Address, c.Projects[project].Token, c.client)
}

// Do calls a node, and repeats what it refuses because it is busy.
func (c *Cluster) Do(ctx context.Context, node, project int, method, path, body string, want int, into any) error {
	for {
		a, err := c.At(node, project).Do(ctx, method, path, body)
		switch {
		case err != nil:
			return err
		case a.Status == want && into == nil:
			return nil
		case a.Status == want:
			return json.Unmarshal(a.Body, into)
		case a.Status != http.StatusServiceUnavailable && a.Status != http.StatusTooManyRequests:
			return fmt.Errorf("%s %s: %v", method, path, a)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// SignIn returns a new token for a project.
func (c *Cluster) SignIn(ctx context.Context, project int) (string, error) {
	body := fmt.Sprintf(`{"auth":{"identity":{"methods":["application_credential"],"application_credential":{"id":%q,"secret":%q}}}}`, c.Projects[project].Key, c.Secret)
	a, err := c.At(0, project).Do(ctx, http.MethodPost, "/v3/auth/tokens", body)
	if err == nil && a.Status != http.StatusCreated {
		err = fmt.Errorf("sign in: %v", a)
	}
	return a.Header.Get("X-Subject-Token"), err
}
