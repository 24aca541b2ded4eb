//go:build soak || durability

package outage

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"dms/deploy/node/nodetest"
)

// damageLast flips a bit in the last place where the first file of a stopped node's replica has a text.
func damageLast(t *testing.T, c *nodetest.Cluster, node int, stream, text string) {
	t.Helper()
	path := firstBlock(t, c, node, stream)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.LastIndex(data, []byte(text))
	if at < 0 {
		t.Fatalf("%s does not have %q", path, text)
	}
	data[at] ^= 1
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Projects, sleeping queues and delayed messages lie in streams that delete in their middle. Their leader says that what it
// cannot read is not there.
func TestDamagedRecordsAreFoundAndRebuilt(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	via := c.Manager(t, 0)
	queue, group := via.CreateQueue()
	via.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"for tomorrow","delay_time":86400000}]}`, nil)
	const victim = 2
	damage := map[string]string{"KV_projects": string(c.AccessKey(0).Project), "KV_ctl": "billing", "delay": "for tomorrow"}
	waitVerdict(t, c, victim, "3 of 3, can lose 1")
	c.Stop(t, victim)
	for stream, text := range damage {
		damageLast(t, c, victim, stream, text)
	}
	c.Restart(t, victim)
	for stream := range damage {
		nodetest.WaitWithin(t, nodetest.Recovery, stream+" to be rebuilt", func() (string, bool) {
			s := clusterState(t, c, 0)
			for _, n := range s.Nodes {
				for _, f := range n.Findings {
					if n.Name != fmt.Sprintf("n%d", victim+1) || damage[f.Stream] == "" {
						t.Fatalf("a replica that is well was suspected on %s: %+v", n.Name, f)
					}
					if f.Stream == stream && f.State == "repaired" {
						return "", true
					}
				}
			}
			return fmt.Sprintf("%+v", s), false
		})
	}
	c.Stop(t, victim) // all is in its files then
	for stream, text := range damage {
		if data, err := os.ReadFile(firstBlock(t, c, victim, stream)); err != nil || !bytes.Contains(data, []byte(text)) {
			t.Errorf("the new replica of %s does not have %q: %v", stream, text, err)
		}
	}
	c.Restart(t, victim)
	c.Stop(t, 0)
	makeLead(t, c, victim, "KV_projects")
	makeLead(t, c, victim, "KV_ctl")
	c.Restart(t, 0)
	c.Manager(t, 0).Must(200, "GET", group+"/messages?time_wait=1", "", nil)
}

// No node starts without the list of projects, so its damage must not wait for nodes that have started.
func TestNodesStartAlthoughTwoReplicasOfTheProjectsAreDamaged(t *testing.T) {
	t.Parallel() // it waits more than it works
	c := nodetest.Start(t)
	queue, _ := c.Manager(t, 0).CreateQueue()
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	c.StopAll(t)
	for node := range 2 {
		damageLast(t, c, node, "KV_projects", string(c.AccessKey(0).Project))
	}
	c.StartAll(t)
	for node := range nodetest.Size {
		nodetest.WaitWithin(t, nodetest.Recovery, "the queue", func() (string, bool) { // the lead may pass over the damaged ones
			status := c.Manager(t, node).Do("GET", queue, "", nil)
			return fmt.Sprintf("node %d answers %d", node, status), status == 200
		})
	}
}
