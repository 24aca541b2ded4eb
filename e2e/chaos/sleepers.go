package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"dms/e2e"
	"dms/e2e/history"
	"dms/e2e/workload"
)

// Sleepers are queues that hibernate under a waiting poll throughout a round. Unlike those of N39 they meet every fault, so they
// retry rejected requests and have longer limits.
const (
	sleepers     = 4
	sleeperPoll  = time.Minute
	sleeperLimit = 5 * time.Minute // for the life of one queue
	// A poll that ends empty this long after a send has missed its wake-up. No fault isolates or pauses a node for as long.
	overslept = cutMost + 15*time.Second
)

// startSleepers starts the sleepers of a round. The result waits for their last queues, and returns a summary and the complaints.
func (f *field) startSleepers(ctx context.Context) (stop func() (summary string, complaints []string), err error) {
	const project = 1 // N34 and N39 use the first
	token, err := f.cluster.token(ctx, project)
	if err != nil {
		return nil, err
	}
	var stopped atomic.Bool
	var lives, slept atomic.Int64
	var wg sync.WaitGroup
	all := make([]namesake, sleepers)
	for i := range all {
		n := &all[i]
		*n = namesake{cluster: f.cluster, token: token, project: f.cluster.keys[project].project, name: fmt.Sprint("sleeper-", i), calls: i}
		random := f.world.Random(n.name)
		wg.Go(func() {
			// A short round goes on for a few queues, so that one of them hibernates.
			for ; len(n.ghosts) == 0 && (!stopped.Load() || slept.Load() == 0 && n.lives < 5); n.lives++ {
				woke, err := n.sleep(ctx, sleepAfter+time.Duration(random.Int64N(int64(4*sleepAfter))))
				if err != nil {
					n.ghosts = append(n.ghosts, fmt.Sprintf("%s: %v", n.name, err))
				}
				if lives.Add(1); woke {
					slept.Add(1)
				}
			}
		})
	}
	return func() (summary string, complaints []string) {
		stopped.Store(true)
		wg.Wait()
		for _, n := range all {
			complaints = append(complaints, n.ghosts...)
		}
		if slept.Load() == 0 {
			complaints = append(complaints, "no queue has hibernated under a waiting poll")
		}
		return fmt.Sprintf("%d of %d queues had hibernated under a waiting poll when they got their message", slept.Load(), lives.Load()), complaints
	}, nil
}

// sleep creates a queue, sends it one message after a poll has waited for some time, and deletes it. It reports whether the queue
// had hibernated.
func (n *namesake) sleep(ctx context.Context, idle time.Duration) (slept bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, sleeperLimit)
	defer cancel()
	mode := []string{"NORMAL", "FIFO"}[n.lives%2]
	id, err := n.create(ctx, "/queues", fmt.Sprintf(`{"name":%q,"queue_mode":%q}`, n.name, mode), func() string { return n.find(ctx) })
	if err != nil {
		return false, err
	}
	n.cluster.leaders.ignoreDamage(stream(id))
	queue := "/queues/" + id
	groupID, err := n.create(ctx, queue+"/groups", `{"groups":[{"name":"g"}]}`, func() string {
		var list struct{ Groups []struct{ ID string } }
		if n.insist(ctx, "GET", queue+"/groups", "", &list); len(list.Groups) == 0 {
			return ""
		}
		return list.Groups[0].ID
	})
	if err != nil {
		return false, err
	}
	group := queue + "/groups/" + groupID
	if err := n.achieve(ctx, "POST", group+"/position", `{"to":"begin"}`); err != nil { // which gives the queue a stream
		return false, err
	}
	var sent atomic.Pointer[time.Time]
	received, firstNode := make(chan error, 1), n.calls
	go func() { received <- n.pollUntilMessage(ctx, group, firstNode, &sent) }() // ends with ctx
	workload.Pause(ctx, idle)
	if err := n.achieve(ctx, "POST", queue+"/messages", `{"messages":[{"body":0}]}`, "Idempotency-Key", history.NewNonce()); err != nil {
		return false, err
	}
	sent.Store(new(time.Now()))
	err = errors.Join(<-received, n.achieve(ctx, "DELETE", queue, ""))
	return n.cluster.leaders.woke(stream(id)), err
}

// create retries a creation until find returns the ID of its result.
func (n *namesake) create(ctx context.Context, path, body string, find func() string) (id string, err error) {
	for {
		status := n.insist(ctx, "POST", path, body, nil)
		if id = find(); id != "" {
			return id, nil
		}
		if workload.Pause(ctx, time.Second); ctx.Err() != nil {
			return "", fmt.Errorf("POST %s has created nothing: status %d", path, status)
		}
	}
}

// achieve retries a request until it succeeds, also after a rejection such as that of a full disk.
func (n *namesake) achieve(ctx context.Context, method, path, body string, header ...string) error {
	for {
		status := n.insist(ctx, method, path, body, nil, header...)
		if status/100 == 2 || method == "DELETE" && status == http.StatusNotFound {
			return nil
		}
		if workload.Pause(ctx, time.Second); ctx.Err() != nil {
			return fmt.Errorf("%s %s keeps failing: status %d", method, path, status)
		}
	}
}

// pollUntilMessage keeps a long poll open until it gets a message. sent is set once the send has succeeded.
func (n *namesake) pollUntilMessage(ctx context.Context, group string, node int, sent *atomic.Pointer[time.Time]) error {
	path := fmt.Sprintf("/v2/%s%s/messages?time_wait=%d&ack_wait=%d", n.project, group, sleeperPoll/time.Second, leaseFor/time.Second)
	abandoned := false // an earlier poll may still wait, or have taken the message
	for ; ctx.Err() == nil; node++ {
		call, cancel := context.WithTimeout(ctx, sleeperPoll+callLimit)
		a, err := e2e.NewClient(n.cluster.nodes[node%size].url(), n.token, probes).Do(call, "GET", path, "")
		cancel()
		var got []json.RawMessage
		switch at := sent.Load(); {
		case err != nil || a.Status != http.StatusOK || json.Unmarshal(a.Body, &got) != nil:
			abandoned = abandoned || !errors.Is(err, syscall.ECONNREFUSED)
		case len(got) > 0:
			return nil
		case !abandoned && at != nil && time.Since(*at) > overslept:
			return fmt.Errorf("%s: %s", group, lostWakeUp)
		}
		workload.Pause(ctx, 200*time.Millisecond)
	}
	return fmt.Errorf("%s: the message was not delivered", group)
}
