package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/workload"
)

const (
	polledProjects = 5
	maxActive      = 2000
	pollWait       = 20 * time.Second
	sendEvery      = time.Second / 3
	// lateAfter is when a stored message counts as having waited for the end of a poll.
	lateAfter = pollWait / 2
)

// polled is a run in which every queue has a consumer with a long poll.
type polled struct {
	scaled
	queues, groups []string // paths
	transport      *http.Transport

	mu       sync.Mutex
	messages []*timedMessage // by body
	failures map[string]int  // of requests, by status or error
	killed   time.Time
}

type timedMessage struct {
	resumes                bool // it is the first of its queue
	sent, stored, received time.Time
}

func measurePolled(ctx context.Context, o options) error {
	nodes, err := cluster.Start(ctx, cluster.Options{
		Folder: o.folder, Nodes: o.nodes, Network: "127.77.2", Projects: polledProjects, Queues: o.queues/polledProjects + 100,
		Settings: map[string]any{"queues": map[string]any{"sleep_after": o.sleep.String(), "max_active": maxActive}},
	})
	if err != nil {
		return err
	}
	defer nodes.Close()
	p := &polled{
		scaled: scaled{nodes}, queues: make([]string, o.queues), groups: make([]string, o.queues),
		transport: &http.Transport{MaxIdleConnsPerHost: o.queues}, failures: make(map[string]int),
	}
	_, empty := p.usage()
	took, err := load.Each(ctx, o.queues, o.callers, p.create)
	if err != nil {
		return err
	}
	row("queues with a group are created", "%.0f a second", rate(o.queues, took))

	polling, stop := context.WithCancel(ctx)
	var consumers sync.WaitGroup
	defer consumers.Wait()
	defer stop()
	for i := range p.queues {
		consumers.Go(func() { p.consume(polling, i) })
	}
	workload.Pause(ctx, 2*pollWait)
	before, _ := p.usage()
	workload.Pause(ctx, 2*pollWait)
	after, memory := p.usage()
	row("empty queues with a poll, all nodes", "%d KiB each, %.1f %% of a core for 1,000", (memory-empty)/int64(o.queues)>>10,
		100*(after-before).Seconds()/(2*pollWait).Seconds()*1000/float64(o.queues))

	if err := p.sendRandomly(ctx, o); err != nil {
		return err
	}
	for end := time.Now().Add(3 * pollWait); p.missing() > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		workload.Pause(ctx, time.Second)
	}
	_, memory = p.usage()
	row("at the end", "%d MiB a node", memory/int64(len(p.Nodes))>>20)
	return p.report(o.kill)
}

func (p *polled) create(ctx context.Context, i int) error {
	var queue struct{ ID string }
	var made struct{ Groups []struct{ ID string } }
	path := "/v2/" + p.Projects[i%len(p.Projects)].ID + "/queues"
	if err := p.callFor(ctx, i, http.MethodPost, path, fmt.Sprintf(`{"name":"q%d","keep":"until_consumed"}`, i), http.StatusCreated, &queue); err != nil {
		return err
	}
	p.queues[i] = path + "/" + queue.ID
	if err := p.callFor(ctx, i, http.MethodPost, p.queues[i]+"/groups", `{"groups":[{"name":"g"}]}`, http.StatusCreated, &made); err != nil {
		return err
	}
	p.groups[i] = p.queues[i] + "/groups/" + made.Groups[0].ID
	return nil
}

// call makes a request about queue i. It counts each failure, and retries at the next node.
func (p *polled) call(ctx context.Context, node, i int, method, path, body string, header ...string) (response []byte) {
	for ; ctx.Err() == nil; node++ {
		client := e2e.NewClient("http://"+p.Nodes[node%len(p.Nodes)].Address, p.Projects[i%len(p.Projects)].Token, p.transport)
		a, err := client.Do(ctx, method, path, body, header...)
		if err == nil && a.Status/100 == 2 || ctx.Err() != nil {
			return a.Body
		}
		cause := "no response"
		if err == nil {
			cause = fmt.Sprintf("%s %d", method, a.Status)
		}
		p.mu.Lock()
		p.failures[cause]++
		p.mu.Unlock()
		if err == nil && a.Status < 500 && a.Status != http.StatusTooManyRequests {
			return nil
		}
		workload.Pause(ctx, rand.N(time.Second))
	}
	return nil
}

func (p *polled) consume(ctx context.Context, i int) {
	workload.Pause(ctx, rand.N(pollWait))
	for ctx.Err() == nil {
		var got []struct {
			Handler string
			Message struct{ Body int }
		}
		if json.Unmarshal(p.call(ctx, i, i, http.MethodGet, fmt.Sprintf("%s/messages?time_wait=%d", p.groups[i], pollWait/time.Second), ""), &got) != nil {
			workload.Pause(ctx, time.Second) // the failure is counted
		}
		for _, d := range got {
			p.mu.Lock()
			if m := p.messages[d.Message.Body]; m.received.IsZero() {
				m.received = time.Now()
			}
			p.mu.Unlock()
			p.call(ctx, i, i, http.MethodPost, p.groups[i]+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"success"}]}`, d.Handler))
		}
	}
}

// sendRandomly sends at a fixed rate to random queues through random nodes. With o.kill, a node is down for a sixth of the time.
func (p *polled) sendRandomly(ctx context.Context, o options) (err error) {
	ctx, cancel := context.WithTimeout(ctx, o.traffic+2*time.Minute)
	defer cancel()
	var all sync.WaitGroup
	if o.kill {
		all.Go(func() { err = p.restartNode(ctx, o.traffic/3, o.traffic/6) })
	}
	used := make(map[int]bool)
	tick := time.NewTicker(sendEvery)
	defer tick.Stop()
	for n := 0; n < int(o.traffic/sendEvery) && ctx.Err() == nil; n++ {
		<-tick.C
		i := rand.IntN(len(p.queues))
		m := &timedMessage{resumes: !used[i], sent: time.Now()}
		used[i] = true
		p.mu.Lock()
		p.messages = append(p.messages, m)
		p.mu.Unlock()
		all.Go(func() {
			p.call(ctx, rand.IntN(len(p.Nodes)), i, http.MethodPost, p.queues[i]+"/messages", fmt.Sprintf(`{"messages":[{"body":%d}]}`, n), "Idempotency-Key", fmt.Sprint("m", n))
			p.mu.Lock()
			defer p.mu.Unlock()
			m.stored = time.Now()
		})
	}
	all.Wait()
	return err
}

func (p *polled) restartNode(ctx context.Context, after, downFor time.Duration) error {
	workload.Pause(ctx, after)
	n := p.Nodes[len(p.Nodes)-1]
	p.killed = time.Now()
	if err := n.Process.Kill(); err != nil {
		return err
	}
	workload.Pause(ctx, downFor)
	n.Process = nil
	took, err := p.Run(ctx)
	row("a node is killed and restarted", "ready after %.1f s", took.Seconds())
	return err
}

func (p *polled) missing() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.messages {
		if m.received.IsZero() {
			n++
		}
	}
	return n
}

// report fails if a message is missing or late, or if a request has failed although no node was killed.
func (p *polled) report(killed bool) error {
	missing := p.missing()
	p.mu.Lock()
	defer p.mu.Unlock()
	var latencies load.Latencies
	late := 0
	for _, m := range p.messages {
		if m.resumes && !m.received.IsZero() {
			latencies.Add(m.received.Sub(m.sent))
		}
		// A message that the killed node had just leased returns after its visibility timeout.
		mayBeLeased := m.sent.Before(p.killed) && p.killed.Sub(m.stored) < time.Second
		if m.received.Sub(m.stored) > lateAfter && !mayBeLeased {
			late++
		}
	}
	first := latencies.Percentiles()
	row("send to receipt on a hibernated queue", "p50 %.0f ms, p99 %.0f ms, longest %.0f ms, of %d", first.P50, first.P99, first.Max, first.Samples)
	row("messages", "%d sent, %d missing, %d later than %v", len(p.messages), missing, late, lateAfter)
	row("failed requests", "%v", p.failures)
	if first.Samples == 0 || missing+late > 0 || !killed && len(p.failures) > 0 {
		return fmt.Errorf("%d messages are missing and %d were late; failed requests: %v", missing, late, p.failures)
	}
	return nil
}
