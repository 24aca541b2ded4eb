//go:build soak

package node_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// This test needs the machine for itself, because nodes wait less than a second for each other.
func TestABurstOfStatusRequestsFailsNoProject(t *testing.T) {
	c := nodetest.Start(t)
	var clients []func(path string) bool
	for i, n := range []int{64, 4} {
		project := c.AccessKey(i).Project
		via := nodetest.NewCaller(t, c.URL(t, 0), project, c.Token(t, project, tenancy.Manager))
		queue, group := via.CreateQueue()
		via.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"a"}]}`, nil)
		for range n {
			clients = append(clients, func(path string) bool {
				r := struct{ Complete bool }{true}
				return via.Do("GET", strings.Replace(path, "GROUP", group, 1), "", &r) == 200 && r.Complete
			})
		}
	}
	for _, path := range []string{"/health", "/quotas?include_storage=true", "GROUP/consumers"} {
		// A stalled machine can spoil a burst. Dropped requests spoil nearly all of them.
		const bursts = 10
		spoiled := 0
		for range bursts {
			var all sync.WaitGroup
			var failed atomic.Bool
			for _, get := range clients {
				all.Go(func() { failed.CompareAndSwap(false, !get(path)) })
			}
			if all.Wait(); failed.Load() {
				spoiled++
			}
		}
		if spoiled > 2 {
			t.Errorf("%s: %d of %d bursts had failed or incomplete responses", path, spoiled, bursts)
		}
	}
}
