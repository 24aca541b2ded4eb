//go:build durability

package deploy_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy"
	"dms/deploy/deploytest"
	"dms/deploy/internal/membership"
	"dms/deploy/internal/upgrade"
	"dms/mapping"
	"dms/mapping/dms"
	"dms/monitor/cluster"
	"dms/tenancy"
)

// release050 is the commit of version 0.5.0.
const release050 = "0cd36d45ce2471510200694a3c29addd46c679ca"

// resizedCluster is a cluster whose first node is never restarted or reconfigured. All operations run on that node.
type resizedCluster struct {
	*deploytest.Cluster
	deploy.Services
	queue   dms.QueueRef
	group   string // URL path of the consumer group
	members int
	down    []string

	oldNodeRuns bool
}

const storedBytes = 10_000

func TestRequestsToAllNodesFollowTheMembers(t *testing.T) {
	oldRelease := buildRelease(t, release050)
	c := &resizedCluster{Cluster: deploytest.Start(t, func(c *deploy.Config) { c.Scrub.Every = time.Second })}
	queue, group := c.Manager(t, 0).MakeQueue()
	c.Manager(t, 0).Must(201, "POST", queue+"/messages", `{"messages":[{"body":"`+strings.Repeat("x", storedBytes)+`"}]}`, nil)
	c.Services, c.group = c.Node(t, 0).Services(), group
	c.queue = dms.QueueRef{Project: c.AccessKey(0).Project, Queue: dms.QueueID(strings.TrimPrefix(queue, "/queues/"))}

	var killOldNode func()
	states := []struct {
		name    string
		enter   func()
		members int
		down    []string
	}{
		{"added", func() { c.Restart(t, c.Add(t, "n4")) }, 4, nil},
		{"added node is down", func() { c.Stop(t, 3) }, 4, []string{"n4"}},
		{"retired", func() { c.Restart(t, 3); c.retire(t, 2) }, 3, nil},
		{"configured node is down", func() { c.Stop(t, 1) }, 3, []string{"n2"}},
		{"beside 0.5.0", func() { c.Restart(t, 1); killOldNode = c.addProcess(t, oldRelease, "n5") }, 4, nil},
		{"removed", func() { killOldNode(); c.awaitStatus(t, 204, "DELETE", "/cluster/members/n5") }, 3, nil},
	}
	// An operation returns an error while elections may still affect it. It fails the test at once if it takes an unsafe step.
	operations := []struct {
		name string
		run  func(*testing.T) error
	}{
		{"cluster status", c.clusterStatus},
		{"change to format 7", func(t *testing.T) error { return c.formatChange(t, upgrade.Authorization, !c.oldNodeRuns) }},
		{"change to format 6", func(t *testing.T) error { return c.formatChange(t, upgrade.Delivery, true) }},
		{"project deletion", c.projectDeletion},
		{"key rotation", c.keyRotation},
		{"sampling", c.sampling},
		{"project health", c.projectHealth},
		{"consumer list", c.consumerList},
		{"storage usage", c.storageUsage},
		{"first sequence", c.firstSequence},
		{"hibernation", c.hibernation},
		{"clock comparison", c.clockComparison},
		{"scrub", c.scrub},
	}
	for _, state := range states {
		state.enter()
		c.members, c.down = state.members, state.down
		for _, op := range operations {
			t.Run(state.name+"/"+op.name, func(t *testing.T) {
				deploytest.WaitWithin(t, deploytest.Recovery, op.name, func() (string, bool) {
					err := op.run(t)
					return fmt.Sprint(err), err == nil
				})
			})
			if t.Failed() {
				return
			}
		}
	}
}

func (c *resizedCluster) allUp() bool { return len(c.down) == 0 }

func expect(got, want any) error {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}

// irreversible checks that a step succeeded exactly if all members are up.
func (c *resizedCluster) irreversible(t *testing.T, succeeded bool) error {
	if succeeded && !c.allUp() {
		t.Fatalf("the step succeeded without %v", c.down)
	}
	return expect(succeeded, c.allUp())
}

func (c *resizedCluster) clusterStatus(t *testing.T) error {
	var s cluster.State
	c.operator(t).Do("GET", "/cluster", "", &s)
	if info, err := c.Member(t, 0).Jsz(nil); err == nil && s.CanLose > 0 && s.Size == c.members && s.Up <= info.Meta.QuorumNeeded {
		t.Fatalf("the status is %q, but the quorum is %d", s.Verdict, info.Meta.QuorumNeeded)
	}
	return expect([]any{s.Size, s.Up, s.Silent, s.CanLose > 0}, []any{c.members, c.members - len(c.down), c.down, c.allUp()})
}

// lowerFormat makes the cluster look as if it was upgraded from 0.4.0.
func (c *resizedCluster) lowerFormat(t *testing.T) error {
	r, err := c.Nodes.Store.Get(t.Context(), "format")
	if err == nil {
		_, err = c.Nodes.Store.Put(t.Context(), "format", []byte(`{"format":5,"engine":"2.15.2"}`), r.Revision)
	}
	return err
}

func (c *resizedCluster) formatChange(t *testing.T, f upgrade.Format, supported bool) error {
	if err := c.lowerFormat(t); err != nil {
		return err
	}
	raised := c.Formats.Allow(t.Context(), f) == nil
	if supported {
		return c.irreversible(t, raised)
	}
	if raised {
		t.Fatal("the format was raised although a member cannot read it")
	}
	return nil
}

func (c *resizedCluster) projectDeletion(t *testing.T) error {
	var p deploytest.Created
	if err := expect(c.operator(t).Do("POST", "/projects", "{}", &p), 201); err != nil {
		return err
	}
	return c.irreversible(t, c.operator(t).Do("DELETE", "/projects/"+p.ID, "", nil) == 204)
}

func (c *resizedCluster) keyRotation(t *testing.T) error {
	agreed, err := c.Rotation.CheckAgreement(t.Context())
	return errors.Join(err, c.irreversible(t, agreed))
}

func (c *resizedCluster) sampling(t *testing.T) error {
	all, err := c.Stats.Collect(t.Context())
	return errors.Join(err, expect([]int{all.Missing, len(all.Runs)}, []int{len(c.down), c.members - len(c.down)}))
}

func (c *resizedCluster) projectHealth(t *testing.T) error {
	var health struct{ Complete bool }
	c.Manager(t, 0).Do("GET", "/health", "", &health)
	return expect(health.Complete, true)
}

func (c *resizedCluster) consumerList(t *testing.T) error {
	var list struct{ Complete bool }
	status := c.Manager(t, 0).Do("GET", c.group+"/consumers", "", &list)
	return expect([]any{status, list.Complete}, []any{200, c.allUp()})
}

func (c *resizedCluster) storageUsage(t *testing.T) error {
	var r struct {
		Quotas struct{ Storage struct{ Used int } }
	}
	c.Manager(t, 0).Do("GET", "/quotas?include_storage=true", "", &r)
	return expect(r.Quotas.Storage.Used/storedBytes, 1)
}

func (c *resizedCluster) firstSequence(t *testing.T) error {
	firsts, err := c.Stats.FirstMessages(t.Context(), c.queue)
	return errors.Join(err, expect(slices.Compact(slices.Clone(firsts)), []int{1}), expect(len(firsts) >= 3-len(c.down), true))
}

func (c *resizedCluster) hibernation(t *testing.T) error {
	all, err := c.Hibernator.Ask(t.Context(), mapping.RestQuestion{Queue: c.queue, Replicas: true})
	running := slices.DeleteFunc(all, func(r mapping.Rest) bool { return r.Ended != "" })
	return errors.Join(err, expect(len(running), c.members-len(c.down)))
}

func (c *resizedCluster) clockComparison(t *testing.T) error {
	var clock membership.Clock
	clock.Compare(t.Context(), c.Nodes)
	return expect(clock.Behind() != nil, c.members-len(c.down) >= 3) // judging a clock needs two other nodes
}

// scrub checks that replica comparisons complete if and only if all nodes are up.
func (c *resizedCluster) scrub(*testing.T) error {
	return expect(time.Since(c.Repair.Counts().Passed) < 3*time.Second, c.allUp())
}

func (c *resizedCluster) operator(t *testing.T) *deploytest.Caller {
	caller := deploytest.NewCaller(t, "", "", c.Token(t, c.queue.Project, tenancy.Operator))
	caller.Base = c.URL(t, 0) + "/admin/v1"
	return caller
}

func (c *resizedCluster) awaitStatus(t *testing.T, want int, method, path string) {
	deploytest.WaitWithin(t, deploytest.Recovery, method+" "+path, func() (string, bool) {
		status := c.operator(t).Do(method, path, "", nil)
		return fmt.Sprint(status), status == want
	})
}

func (c *resizedCluster) retire(t *testing.T, i int) {
	c.awaitStatus(t, 204, "POST", "/cluster/members/"+c.Config(i).Node+"/retire")
	deploytest.WaitWithin(t, deploytest.Recovery, "the node to retire", func() (string, bool) { return "it runs", len(c.Node(t, i).Failed()) > 0 })
	c.Stop(t, i)
}

// addProcess adds a node that runs the given program.
func (c *resizedCluster) addProcess(t *testing.T, program, name string) (kill func()) {
	if err := c.lowerFormat(t); err != nil {
		t.Fatal(err)
	}
	o := c.Config(c.Add(t, name))
	text := fmt.Sprintf(`node: %s
data_folder: %q
keys_folder: %q
api: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
disk: {limit: 1GiB, keep_free: 64MiB, reserve: 1MiB}
log: {level: error}
cluster:
  listen: %q
  peers:
    - {name: %[1]s, address: %[4]q}
`, name, o.DataFolder, o.KeysFolder, o.Cluster.Listen)
	for _, p := range c.Config(3).Cluster.Peers {
		if slices.Contains(c.Nodes.Members.Names(), p.Name) {
			text += fmt.Sprintf("    - {name: %s, address: %q}\n", p.Name, p.Address)
		}
	}
	key := o.AccessKeys[0]
	text += fmt.Sprintf("access_keys: [{id: %s, secret_file: %q, project: %q, roles: [manager]}]\n", key.ID, key.SecretFile, key.Project)
	file := filepath.Join(t.TempDir(), "dms.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "serve", "--config", file)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	c.oldNodeRuns = true
	kill = sync.OnceFunc(func() {
		_, _ = cmd.Process.Kill(), cmd.Wait()
		c.oldNodeRuns = false
	})
	t.Cleanup(kill)
	return kill
}

// buildRelease returns the program of a released commit.
func buildRelease(t *testing.T, commit string) string {
	dir := t.TempDir()
	const script = `cd ..
git cat-file -e "$1" || git fetch --depth 1 origin "$1"
git archive "$1" | tar -x -C "$2"
go build -C "$2" -buildvcs=false -o dms ./cmd/dms`
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script, "sh", commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	return filepath.Join(dir, "dms")
}
