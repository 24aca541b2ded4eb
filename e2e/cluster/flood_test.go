//go:build soak

package cluster_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/e2e/cluster"
	"dms/tenancy/base/testkit"
)

const (
	floodProjects = 15 // the last one floods
	floodSenders  = 96
	floodQuota    = 20 // sends per second, which is also the usual rate of that project
	floodPhase    = 10 * time.Second
	floodRounds   = 7
	// inForceAfter is the documented time in which the nodes divide a quota.
	inForceAfter = 5 * time.Second
)

// floodRun has one queue with one group in each project.
type floodRun struct {
	*testing.T
	c              *cluster.Cluster
	queues, groups [floodProjects]string
	sent, consumed atomic.Int64 // by the project that floods
}

// The senders of the flood ignore Retry-After. In the quiet phases, their project sends at its usual rate.
func TestARateQuotaContainsAFlood(t *testing.T) {
	c, err := cluster.Start(t.Context(), cluster.Options{Network: "127.62.0", Projects: floodProjects, Queues: 1, Stored: 1 << 30, Operator: true})
	r := &floodRun{T: t, c: c}
	r.check(err)
	t.Cleanup(func() { r.check(c.Close()) })
	for project := range floodProjects {
		r.prepare(project)
	}
	r.timeOthers() // creates the streams and the connections

	stopFlood := r.startSenders(floodSenders, 0)
	defer func() { stopFlood() }()
	flooded := p99(r.timeOthers())
	t.Logf("without a quota: %.0f sends/s", float64(r.sent.Load())/floodPhase.Seconds())

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	flooder := "/admin/v1/projects/" + c.Projects[floodProjects-1].ID
	r.check(c.Do(ctx, 0, 0, http.MethodPatch, flooder, fmt.Sprintf(`{"limits":{"requests_per_second":%d}}`, floodQuota), http.StatusOK, nil))
	limitedAt := time.Now()
	for node := range c.Nodes {
		running.Go(func() { r.consume(ctx, node) })
	}
	testkit.WaitWithin(t, 2*time.Minute, func() (string, bool) {
		backlog := r.sent.Load() - r.consumed.Load()
		return fmt.Sprintf("the backlog is %d", backlog), backlog < floodQuota
	})
	t.Logf("the consumers received %d messages in %v", r.consumed.Load(), time.Since(limitedAt).Round(time.Millisecond))

	// The phases alternate, because the speed of the machine changes. The median counts, because one stall of the machine decides a p99.
	var quiet, limited []time.Duration
	for range floodRounds {
		time.Sleep(time.Until(limitedAt.Add(inForceAfter)))
		before, began := r.sent.Load(), time.Now()
		limited = append(limited, p99(r.timeOthers()))
		rate := float64(r.sent.Load()-before) / time.Since(began).Seconds()
		t.Logf("with a quota of %d: %.1f sends/s", floodQuota, rate)
		if math.Abs(rate-floodQuota) > floodQuota/5 {
			t.Errorf("the rate is not within 20%% of the quota")
		}
		stopFlood()
		stopUsual := r.startSenders(1, time.Second/floodQuota)
		quiet = append(quiet, p99(r.timeOthers()))
		stopUsual()
		stopFlood, limitedAt = r.startSenders(floodSenders, 0), time.Now()
	}
	t.Logf("p99 of the other projects: quiet %v, flooded %v, limited %v", quiet, flooded, limited)
	slices.Sort(quiet)
	slices.Sort(limited)
	testkit.AtMost(t, "p99 of the other projects", limited[floodRounds/2], quiet[floodRounds/2]*3/2)
}

func p99(times []time.Duration) time.Duration {
	slices.Sort(times)
	return times[len(times)*99/100].Round(10 * time.Microsecond)
}

func (r *floodRun) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *floodRun) prepare(project int) {
	var queue struct{ ID string }
	base := "/v2/" + r.c.Projects[project].ID + "/queues"
	r.check(r.c.Do(r.Context(), 0, project, http.MethodPost, base, `{"name":"work"}`, http.StatusCreated, &queue))
	r.queues[project] = base + "/" + queue.ID
	var created struct{ Groups []struct{ ID string } }
	r.check(r.c.Do(r.Context(), 0, project, http.MethodPost, r.queues[project]+"/groups", `{"groups":[{"name":"all"}]}`, http.StatusCreated, &created))
	r.groups[project] = r.queues[project] + "/groups/" + created.Groups[0].ID
}

var floodBody = `{"messages":[{"body":"` + strings.Repeat("x", 1024) + `"}]}`

// timeOthers has each of the other projects send ten messages a second for one phase.
func (r *floodRun) timeOthers() []time.Duration {
	const every = 100 * time.Millisecond
	var times [floodProjects - 1][]time.Duration
	var senders sync.WaitGroup
	began := time.Now()
	for project := range times {
		senders.Go(func() {
			for due := every * time.Duration(project) / floodProjects; due < floodPhase; due += every {
				time.Sleep(time.Until(began.Add(due)))
				start := time.Now()
				if err := r.c.Do(r.Context(), project%len(r.c.Nodes), project, http.MethodPost, r.queues[project]+"/messages", floodBody, http.StatusCreated, nil); err != nil {
					r.Error(err)
					return
				}
				times[project] = append(times[project], time.Since(start))
			}
		})
	}
	senders.Wait()
	return slices.Concat(times[:]...)
}

// startSenders starts senders of the last project, each of which pauses after a response.
func (r *floodRun) startSenders(n int, pause time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	var senders sync.WaitGroup
	for i := range n {
		senders.Go(func() { r.send(ctx, i%len(r.c.Nodes), pause) })
	}
	return func() {
		cancel()
		senders.Wait()
	}
}

func (r *floodRun) send(ctx context.Context, node int, pause time.Duration) {
	for ; ctx.Err() == nil; time.Sleep(pause) {
		if a, err := r.c.At(node, floodProjects-1).Do(ctx, http.MethodPost, r.queues[floodProjects-1]+"/messages", floodBody); err == nil && a.Status == http.StatusCreated {
			r.sent.Add(1)
		}
	}
}

// consume fails the test if the rate quota rejects one of its requests.
func (r *floodRun) consume(ctx context.Context, node int) {
	group := r.groups[floodProjects-1]
	call := func(method, path, body string) []byte {
		a, err := r.c.At(node, floodProjects-1).Do(ctx, method, group+path, body)
		if err == nil && a.Status != http.StatusOK {
			r.Errorf("%s %s: %v", method, path, a)
		}
		return a.Body
	}
	for ctx.Err() == nil && !r.Failed() {
		var batch []struct{ Handler string }
		if json.Unmarshal(call(http.MethodGet, "/bulk/messages?max_msgs=100&time_wait=1", ""), &batch) != nil || len(batch) == 0 {
			continue
		}
		acks := make([]string, len(batch))
		for i, m := range batch {
			acks[i] = `{"handler":"` + m.Handler + `","status":"success"}`
		}
		call(http.MethodPost, "/ack", `{"message":[`+strings.Join(acks, ",")+`]}`)
		r.consumed.Add(int64(len(batch)))
	}
}
