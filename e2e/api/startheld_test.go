package api

import (
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
)

func TestStartHeld(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, allowLoopbackTargets)
	f := newFreezeTest(t, c)
	queue, _ := f.hook("/target")
	setting := func(i int) { c.Change(t, i, func(c *config.Config) { c.Tenants.StartHeld = true }) }
	// held reads each node's own view once, because no node may lag.
	held := func(want bool, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			var state struct{ Held bool }
			if f.onNode(i).Must(200, "GET", "/state", "", &state); state.Held != want {
				t.Fatalf("node %d: held is %t, want %t", i, state.Held, want)
			}
		}
	}

	// The site fails with a message that is due when it returns.
	f.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"pending","delay_time":3000}]}`, nil)
	due := time.Now().Add(3 * time.Second)
	for i := range nodetest.Size {
		c.Crash(t, i)
	}
	f.await("the message is due", func() any { return time.Now().After(due) }, true)
	// The other nodes learn the setting from this one. They must not form a quorum before they have a route to it, so one starts later.
	setting(2)
	c.StartAll(t, 1)
	held(true, 0, 2)
	c.Restart(t, 1)
	held(true, 1)
	f.rest = f.onNode(0)
	f.awaitText("/health", `"health":"held"`)
	f.awaitText(queue+"/messages", "pending")
	f.equal("requests of the held project", f.requests.String(), "")

	later := newFreezeTest(t, c)
	f.contains("the state of a later project", later.body("/state"), `"frozen":false,"held":false}`)

	activate := func() { adminOf(t, c, f.project, f.admin.Token).Must(200, "POST", "/activate", "", nil) }
	activate()
	f.awaitRequests("pending", 1)

	// Restarts of single nodes hold nothing while a running node has the setting.
	for i := range nodetest.Size {
		c.Stop(t, i)
		setting(i)
		c.Restart(t, i)
		held(false, i)
	}

	// A node that restores the quorum holds the projects again, and so does each start of the whole cluster.
	c.Stop(t, 1)
	c.Stop(t, 2)
	c.Restart(t, 1)
	held(true, 1)
	activate()
	c.StopAll(t)
	c.StartAll(t, 0)
	held(true, 1, 2)
}
