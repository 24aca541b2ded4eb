//go:build soak || durability

package outage

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"dms/deploy/node/nodetest"
)

// When the engine starts it reads records that expire, unless it has an index of them. If one is damaged it does not open their stream.
func TestANodeStartsWithARecordThatTheEngineCannotRecover(t *testing.T) {
	t.Parallel() // it waits more than it works
	for name, fromHeaders := range map[string]int{"the length of its headers": -3, "its content": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := nodetest.Start(t)
			via := c.Manager(t, 0)
			kept, group := via.CreateQueue()
			store(via, kept, 0, 1)
			var gone nodetest.Created
			via.Must(201, "POST", "/queues", `{"name":"gone"}`, &gone)
			via.Must(204, "DELETE", "/queues/"+gone.ID, "", nil) // the record of its name expires
			const node = 2
			path := firstBlock(t, c, node, "KV_ctl")
			nodetest.WaitWithin(t, nodetest.Recovery, "the replica to have it", func() (string, bool) {
				data, _ := os.ReadFile(path)
				return "its file lacks it", bytes.Count(data, []byte("Nats-TTL")) >= 2 // the queue's own record came before
			})
			c.Stop(t, node)
			data, err := os.ReadFile(path)
			expires := bytes.LastIndex(data, []byte("Nats-TTL"))
			if err != nil || expires < 0 {
				t.Fatalf("no record expires: %v", err)
			}
			data[bytes.LastIndex(data[:expires], []byte("NATS/1.0"))+fromHeaders] ^= 0x80
			if err := os.WriteFile(path, data, 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Remove(filepath.Join(filepath.Dir(path), "thw.db")); err != nil { // as after a crash
				t.Fatal(err)
			}
			c.Restart(t, node)
			waitVerdict(t, c, node, "3 of 3, can lose 1")
			makeLead(t, c, node, "KV_ctl")
			via = c.Manager(t, node)
			via.Must(404, "GET", "/queues/"+gone.ID, "", nil)
			via.Must(201, "POST", "/queues", `{"name":"gone"}`, nil)
			drain(t, via, group, 1)
		})
	}
}
