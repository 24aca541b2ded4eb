//go:build durability

package upgrade

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"dms/e2e/cluster"
)

const olderNodeAdvice = "this version runs only beside 0.6.0 or later; upgrade all nodes to 0.6.0 first, or stop all nodes"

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

			if name == deliveryRelease { // the older node need not be one of the quorum
				must(t, c.Replace(t.Context(), 1, released[lastRelease]))
				reject()
				must(t, c.Replace(t.Context(), 0, before))
			}
		})
	}
}

// A node that hangs during the migration looks stopped. When it continues, it must not get a quorum.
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
