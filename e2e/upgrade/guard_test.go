//go:build durability

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dms/e2e/cluster"
)

const olderNodeAdvice = "this version runs only beside 0.8.0 or later; upgrade all nodes to 0.8.0 first, or stop all nodes"

func TestANewNodeStopsBesideOlderNodes(t *testing.T) {
	t.Parallel()
	for name, before := range released {
		if name == lastRelease {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, before, nil)
			user := customerAt(t, c, 2)
			queue := "/queues/" + user.create("/queues", `{"name":"orders"}`)
			group := user.group(queue, "billing")
			user.send(queue, "", "before")
			reject := func() {
				t.Helper()
				if err := c.Replace(t.Context(), 0, present); err == nil || !strings.Contains(err.Error(), olderNodeAdvice) {
					t.Fatalf("the new node must stop with its advice: %v", err)
				}
			}
			reject()
			user.send(queue, "", "beside")
			user.expect(false, group+"/messages"+usual, "before", "beside")
			must(t, c.Replace(t.Context(), 0, before)) // it would refuse a raised format

			if name == plainRelease { // the older node need not be one of the quorum
				must(t, c.Replace(t.Context(), 1, released[lastRelease]))
				reject()
				must(t, c.Replace(t.Context(), 0, before))
			}
		})
	}
}

// A rejected fourth node must not raise the quorum of the three that remain.
func TestARejectedNewMemberLeavesTheCluster(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	c := startClusterWith(t, cluster.Options{Binary: released[deliveryRelease], Folder: folder})
	var config map[string]any
	text, err := os.ReadFile(filepath.Join(folder, "n1.yaml"))
	must(t, errors.Join(err, json.Unmarshal(text, &config)))
	host := strings.Replace(c.Nodes[0].Address, ".1:8080", ".4", 1)
	members := config["cluster"].(map[string]any)
	members["listen"], members["peers"] = host+":6222", append(members["peers"].([]any), map[string]any{"name": "n4", "address": host + ":6222"})
	config["node"], config["data_folder"] = "n4", "n4"
	config["api"], config["admin"] = map[string]any{"listen": host + ":8080"}, map[string]any{"listen": host + ":9090"}
	text, err = json.Marshal(config)
	file := filepath.Join(folder, "n4.yaml")
	must(t, errors.Join(err, os.WriteFile(file, text, 0o600)))

	ctx, cancel := context.WithTimeout(t.Context(), 3*waitLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, present, "serve", "--config", file)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 78 || !strings.Contains(string(out), olderNodeAdvice) {
		t.Fatalf("the new node must stop with status 78 and its advice: %v: %s", cmd.ProcessState, out)
	}

	// Two nodes can elect a leader only among three voters.
	must(t, c.StopAll(t.Context()))
	runFirstTwo(t, c)
	user := customerAt(t, c, 0)
	user.send("/queues/"+user.create("/queues", `{"name":"orders"}`), "", "a")
}

// A node that hangs during the migration looks stopped. When it continues, the new nodes must not serve beside it.
func TestNewNodesStopWhenAnOlderNodeReturns(t *testing.T) {
	t.Parallel()
	c := startCluster(t, released[deliveryRelease], nil)
	e, url := newClusterEstate(t, c)
	must(t, c.Nodes[2].Process.Signal(syscall.SIGSTOP))
	for _, n := range c.Nodes[:2] {
		must(t, n.Process.Kill())
		n.Process = nil
	}
	c.Use(present)
	runFirstTwo(t, c)
	must(t, c.Nodes[2].Process.Signal(syscall.SIGCONT))
	for _, n := range c.Nodes[:2] {
		must(t, await(t.Context(), 2*waitLimit, func() error {
			if !hasExited(n) || !strings.Contains(n.Process.Log(), olderNodeAdvice) {
				return fmt.Errorf("the new node has not stopped with its advice: %s", n.Process.Log())
			}
			return nil
		}))
	}
	restartWith(t, c, present, killAll)
	e.check(customerAt(t, c, 0))
	e.finish(customerAt(t, c, 0), url)
}

func hasExited(n *cluster.Node) bool {
	select {
	case <-n.Process.Exited():
		return true
	default:
		return false
	}
}
