//go:build soak

package cluster_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/workload"
	"dms/tenancy/base/testkit"
)

// All clients use the first node. The queues begin on the second, so balancing has work until that node restarts, and none afterwards.
func TestPushRepeatsNothingThroughBalancingAndARollingRestart(t *testing.T) {
	const queues, phase, latency = 8, 75 * time.Second, 2 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var seen sync.Map
	var sent, received atomic.Int64
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if _, repeated := seen.LoadOrStore(string(body), true); repeated {
			t.Errorf("the request for %s was repeated", body)
		}
		if workload.Pause(r.Context(), latency); r.Context().Err() != nil {
			t.Errorf("the request for %s was cancelled", body)
		}
		received.Add(1)
	}))
	t.Cleanup(endpoint.Close)
	c, err := cluster.Start(ctx, cluster.Options{
		Network: "127.57.0", Projects: 1, Queues: queues, Settings: map[string]any{"targets": map[string]any{"allow": []string{endpoint.URL}}},
	})
	must(err)
	t.Cleanup(func() { must(c.Close()) })

	var clients sync.WaitGroup
	traffic, stopTraffic := context.WithCancel(ctx)
	defer clients.Wait()
	defer cancel()
	defer stopTraffic()
	for i := range queues {
		var created struct {
			ID     string
			Groups []struct{ ID string }
		}
		queue := "/v2/" + c.Projects[0].ID + "/queues"
		must(c.Do(ctx, 1, 0, "POST", queue, fmt.Sprintf(`{"name":"q%d","queue_mode":%q}`, i, []string{"NORMAL", "FIFO"}[i%2]), 201, &created))
		queue += "/" + created.ID
		groups := fmt.Sprintf(`{"groups":[{"name":"polled"},{"name":"hook","target":{"url":%q,"secret":"a secret for this test"}}]}`, endpoint.URL)
		must(c.Do(ctx, 1, 0, "POST", queue+"/groups", groups, 201, &created))
		poll := queue + "/groups/" + created.Groups[0].ID + "/messages?ack_wait=3600&time_wait="
		must(c.Do(ctx, 1, 0, "GET", poll+"1", "", 200, nil))
		clients.Go(func() {
			for traffic.Err() == nil {
				if c.Do(traffic, 0, 0, "GET", poll+"20", "", 200, nil) != nil { // the node is restarting
					workload.Pause(traffic, 200*time.Millisecond)
				}
			}
		})
		clients.Go(func() {
			for n := 0; traffic.Err() == nil; n++ {
				body := fmt.Sprintf(`{"messages":[{"body":"%d-%d","group_key":"k%d"}]}`, i, n, n%4)
				_ = testkit.Poll(ctx, func() error { // the final count detects a send that never succeeds
					a, err := c.At(0, 0).Do(ctx, "POST", queue+"/messages", body, "Idempotency-Key", fmt.Sprint("send-", n))
					if err == nil && a.Status != http.StatusCreated {
						return fmt.Errorf("send: %v", a)
					}
					return err
				})
				sent.Add(1)
				workload.Pause(traffic, latency/3)
			}
		})
	}

	workload.Pause(ctx, phase)
	metrics, err := e2e.NewClient(c.Nodes[0].AdminURL(), "", http.DefaultTransport).Do(ctx, "GET", "/metrics", "")
	must(err)
	if !regexp.MustCompile(`(?m)^dms_node_push_requests_total\S* [1-9]`).Match(metrics.Body) {
		t.Error("balancing moved no queue to the node of its clients")
	}
	for _, i := range []int{1, 2, 0} {
		must(c.Nodes[i].Process.Stop(ctx))
		c.Nodes[i].Process = nil
		_, err := c.Run(ctx)
		must(err)
		workload.Pause(ctx, phase)
	}
	stopTraffic()
	clients.Wait()
	must(testkit.Poll(ctx, func() error {
		if received.Load() < sent.Load() {
			return fmt.Errorf("the endpoint has %d of %d messages", received.Load(), sent.Load())
		}
		return nil
	}))
	t.Logf("%d messages took %d requests", sent.Load(), received.Load())
}
