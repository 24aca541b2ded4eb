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
	floodQuota    = 100 // sends per second
	floodPhase    = 20 * time.Second
)

// floodRun has one queue with one group in each project.
type floodRun struct {
	*testing.T
	c              *cluster.Cluster
	queues, groups [floodProjects]string
	sent, consumed atomic.Int64 // by the project that floods
}

// The senders of the flood ignore Retry-After.
func TestARateQuotaContainsAFlood(t *testing.T) {
	c, err := cluster.Start(t.Context(), cluster.Options{Network: "127.62.0", Projects: floodProjects, Queues: 1, Stored: 1 << 30, Operator: true})
	r := &floodRun{T: t, c: c}
	r.check(err)
	t.Cleanup(func() { r.check(c.Close()) })
	for project := range floodProjects {
		r.prepare(project)
	}
	r.p99OfOthers(floodPhase / 4) // creates the streams and the connections
	quiet := r.p99OfOthers(floodPhase)

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for i := range floodSenders {
		running.Go(func() { r.flood(ctx, i%len(c.Nodes)) })
	}
	flooded := r.p99OfOthers(floodPhase)
	t.Logf("without a quota: %.0f sends/s", float64(r.sent.Load())/floodPhase.Seconds())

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
	time.Sleep(time.Until(limitedAt.Add(5 * time.Second))) // the time in which the quota must be in force

	before, began := r.sent.Load(), time.Now()
	limited := r.p99OfOthers(floodPhase)
	rate := float64(r.sent.Load()-before) / time.Since(began).Seconds()
	t.Logf("with a quota of %d: %.1f sends/s; p99 of the others: quiet %v, flooded %v, limited %v", floodQuota, rate, quiet, flooded, limited)
	if math.Abs(rate-floodQuota) > floodQuota/5 {
		t.Errorf("the project sent %.1f times a second, want %d within 20%%", rate, floodQuota)
	}
	testkit.AtMost(t, "p99 of the other projects", limited, quiet*3/2)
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

// p99OfOthers has each of the other projects send ten messages a second.
func (r *floodRun) p99OfOthers(phase time.Duration) time.Duration {
	const every = 100 * time.Millisecond
	var times [floodProjects - 1][]time.Duration
	var senders sync.WaitGroup
	began := time.Now()
	for project := range times {
		senders.Go(func() {
			for due := every * time.Duration(project) / floodProjects; due < phase; due += every {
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
	all := slices.Sorted(slices.Values(slices.Concat(times[:]...)))
	return all[len(all)*99/100].Round(10 * time.Microsecond)
}

func (r *floodRun) flood(ctx context.Context, node int) {
	for ctx.Err() == nil {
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
