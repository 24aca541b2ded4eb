package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"dms/e2e/cluster"
)

const (
	perRequest = 10 // messages
	messageOf  = 100
	// aMessageTakes is about how many bytes one takes on a disk.
	aMessageTakes = 400
	consumers     = 16
)

// measureBacklog tells how nodes do with a hundredth of the messages waiting, and then with all.
func measureBacklog(ctx context.Context, o options) error {
	projects := (o.queues + perProject - 1) / perProject
	nodes, err := cluster.Start(ctx, cluster.Options{
		Folder: o.folder, Nodes: o.nodes, Network: "127.78.0", Projects: projects, Queues: perProject, SleepAfter: o.sleep, Stored: o.backlog/projects*aMessageTakes + 64<<20,
	})
	if err != nil {
		return err
	}
	defer nodes.Close()
	c := scaled{nodes}
	queues := make([]string, o.queues)
	if _, err := each(ctx, o.queues, 64, func(ctx context.Context, i int) (err error) {
		queues[i], err = c.makeQueue(ctx, i)
		return err
	}); err != nil {
		return err
	}
	groups, err := c.groupsOf(ctx, queues)
	if err != nil {
		return err
	}
	stored := 0
	for _, want := range []int{o.backlog / 100, o.backlog} {
		requests := (want - stored) / perRequest
		took, err := each(ctx, requests, 64, func(ctx context.Context, i int) error {
			return c.sendMany(ctx, i, i%len(queues), queues[i%len(queues)])
		})
		if err != nil {
			return err
		}
		stored += requests * perRequest
		row(fmt.Sprintf("%d messages in %d queues", stored, len(queues)), "sent at %.0f a second", rate(requests*perRequest, took))
		if err := c.StopAll(ctx); err != nil {
			return err
		}
		if took, err = c.Run(ctx); err != nil {
			return err
		}
		row("  all nodes are stopped and started again", "ready after %.1f s", took.Seconds())
		begin := time.Now()
		if _, err = c.firstMessages(ctx, 0, groups[0]); err != nil {
			return err
		}
		row("  the first message after that", "comes after %.2f s", time.Since(begin).Seconds())
		begin = time.Now()
		consumed, err := c.consume(ctx, groups, stored/2, o.idle)
		if err != nil {
			return err
		}
		row("  consumed and acknowledged", "%.0f a second", rate(consumed, time.Since(begin)))
		c.tellIdle(ctx, "  at rest", o)
		if took, err = c.RestartAll(ctx); err != nil {
			return err
		}
		row("  all nodes are started after a power cut", "ready after %.1f s", took.Seconds())
	}
	return nil
}

// groupsOf returns the path of the group of each queue.
func (c scaled) groupsOf(ctx context.Context, queues []string) ([]string, error) {
	groups := make([]string, len(queues))
	_, err := each(ctx, len(queues), 16, func(ctx context.Context, i int) error {
		var found struct{ Groups []struct{ ID string } }
		if err := c.Do(ctx, i%len(c.Nodes), i%len(c.Projects), http.MethodGet, queues[i]+"/groups", "", http.StatusOK, &found); err != nil {
			return err
		}
		if len(found.Groups) != 1 {
			return fmt.Errorf("%s has %d groups", queues[i], len(found.Groups))
		}
		groups[i] = queues[i] + "/groups/" + found.Groups[0].ID
		return nil
	})
	return groups, err
}

var manyMessages = `{"messages":[` + strings.TrimSuffix(strings.Repeat(`{"body":"`+strings.Repeat("x", messageOf)+`"},`, perRequest), ",") + `]}`

func (c scaled) sendMany(ctx context.Context, i, queue int, path string) error {
	return c.Do(ctx, i%len(c.Nodes), queue%len(c.Projects), http.MethodPost, path+"/messages", manyMessages, http.StatusCreated, nil)
}

// take consumes some messages of a group and acknowledges them.
func (c scaled) take(ctx context.Context, node, i int, group string) (int, error) {
	var got []struct{ Handler string }
	project := i % len(c.Projects)
	if err := c.Do(ctx, node, project, http.MethodGet, fmt.Sprintf("%s/messages?max_msgs=%d&time_wait=3", group, perRequest), "", http.StatusOK, &got); err != nil || len(got) == 0 {
		return 0, err
	}
	type done struct {
		Handler string `json:"handler"`
		Status  string `json:"status"`
	}
	all := make([]done, len(got))
	for i, m := range got {
		all[i] = done{m.Handler, "success"}
	}
	body, err := json.Marshal(map[string]any{"message": all})
	if err != nil {
		return 0, err
	}
	return len(got), c.Do(ctx, node, project, http.MethodPost, group+"/ack", string(body), http.StatusOK, nil)
}

// firstMessages is take until some come.
func (c scaled) firstMessages(ctx context.Context, i int, group string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for {
		if n, err := c.take(ctx, 0, i, group); n > 0 || err != nil {
			return n, err
		}
	}
}

// consume takes messages of all groups in turn until it has enough or the time is over, and returns how many.
// More than enough must wait, or the rate would include the waits at empty queues.
func (c scaled) consume(ctx context.Context, groups []string, enough int, d time.Duration) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var all, turn atomic.Int64
	_, err := each(ctx, consumers, consumers, func(ctx context.Context, worker int) error {
		for ctx.Err() == nil && all.Load() < int64(enough) {
			i := int(turn.Add(1)) % len(groups)
			n, err := c.take(ctx, worker%len(c.Nodes), i, groups[i])
			if err != nil {
				return err
			}
			all.Add(int64(n))
		}
		return nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return int(all.Load()), err
}
