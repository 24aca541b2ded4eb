//go:build soak || durability

package outage

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"dms/deploy/node/nodetest"
)

func TestAnIsolatedNodeRejectsRequestsUntilAnotherReturns(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	via := c.Manager(t, 0)
	queue, group := via.CreateQueue()
	store(via, queue, 0, 1)
	drain(t, via, group, 1)
	c.Stop(t, 2)
	var poll sync.WaitGroup
	defer poll.Wait()
	poll.Go(func() {
		var messages []any
		if status := via.Do("GET", group+"/messages?time_wait=60", "", &messages); status != http.StatusServiceUnavailable {
			t.Errorf("a waiting consumer got %d, want 503", status)
		}
	})
	c.Crash(t, 1)
	if status := send(via, queue, 1); status != http.StatusServiceUnavailable {
		t.Errorf("a held send got %d, want 503", status)
	}
	poll.Wait()

	// Without credentials a request gets 401, unless it is rejected before it reaches the API.
	anonymous := nodetest.NewCaller(t, c.URL(t, 0), c.AccessKey(0).Project, "")
	await := func(caller *nodetest.Caller, want int) {
		t.Helper()
		nodetest.WaitWithin(t, nodetest.Recovery, fmt.Sprint("status ", want), func() (string, bool) {
			status := send(caller, queue, 2)
			return fmt.Sprint(status), status == want
		})
	}
	await(anonymous, http.StatusServiceUnavailable)
	if clusterState(t, c, 0).Stores {
		t.Error("an isolated node reports that the cluster stores")
	}
	c.Restart(t, 1)
	await(via, http.StatusCreated)
}
