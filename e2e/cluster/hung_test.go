//go:build soak

package cluster_test

import (
	"fmt"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/tenancy/base/testkit"
)

var consumerReads = regexp.MustCompile(`dms_group_read_messages_total\{[^}]*path="consumer"[^}]*\} (\d+)`)

// Each node hangs in turn, so the durable consumer's node does at least once.
func TestDeliveryContinuesWhileTheConsumersNodeHangs(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := cluster.Start(t.Context(), cluster.Options{Network: "127.96.0", Projects: 1, Queues: 1})
	check(err)
	t.Cleanup(func() { check(c.Close()) })
	var created struct {
		ID     string
		Groups []struct{ ID string }
	}
	queue := "/v1.0/" + c.Projects[0].ID + "/queues"
	check(c.Do(t.Context(), 0, 0, "POST", queue, `{"name":"orders","queue_mode":"FIFO"}`, 201, &created))
	queue += "/" + created.ID
	check(c.Do(t.Context(), 0, 0, "POST", queue+"/groups", `{"groups":[{"name":"readers"}]}`, 201, &created))
	group := queue + "/groups/" + created.Groups[0].ID

	sent := 0
	// pass sends a message and receives it. A retried send may have stored it twice, but no message may be missing.
	pass := func(node int) {
		ctx := testkit.Context(t)
		sent++
		check(c.Do(ctx, node, 0, "POST", queue+"/messages", fmt.Sprintf(`{"messages":[{"body":%d}]}`, sent), 201, nil))
		for last := 0; last != sent; {
			var got []struct {
				Handler string
				Message struct{ Body int }
			}
			check(c.Do(ctx, node, 0, "GET", group+"/messages?max_msgs=1&time_wait=5", "", 200, &got))
			for _, d := range got {
				if last = d.Message.Body; last < sent-1 {
					t.Fatalf("message %d arrived after message %d was acknowledged", last, sent-1)
				}
				check(c.Do(ctx, node, 0, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"success"}]}`, d.Handler), 200, nil))
			}
		}
	}
	readByConsumer := func(nodes []int) (sum int) {
		for _, node := range nodes {
			page, err := e2e.NewClient(c.Nodes[node].AdminURL(), "", nil).Do(t.Context(), "GET", "/metrics", "")
			check(err)
			for _, m := range consumerReads.FindAllSubmatch(page.Body, -1) {
				n, err := strconv.Atoi(string(m[1]))
				check(err)
				sum += n
			}
		}
		return sum
	}
	passThroughConsumer := func(nodes ...int) {
		before := readByConsumer(nodes)
		testkit.Wait(t, func() string {
			if pass(nodes[0]); readByConsumer(nodes) < before+3 {
				return fmt.Sprintf("nodes %v read only directly", nodes)
			}
			return ""
		})
	}
	for hung, n := range c.Nodes {
		passThroughConsumer((hung+2)%3, (hung+1)%3, hung)
		check(n.Process.Signal(syscall.SIGSTOP))
		passThroughConsumer((hung+1)%3, (hung+2)%3)
		check(n.Process.Signal(syscall.SIGCONT))
	}
}
