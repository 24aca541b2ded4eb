package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e/cluster"
)

const perProject = 500 // queues

// scaled is the cluster that is measured.
type scaled struct{ *cluster.Cluster }

// makeQueue makes the queue with a group, and returns its path.
func (c scaled) makeQueue(ctx context.Context, i int) (string, error) {
	p := i % len(c.Projects)
	var q struct{ ID string }
	path := "/v2/" + c.Projects[p].ID + "/queues"
	if err := c.Do(ctx, i%len(c.Nodes), p, http.MethodPost, path, fmt.Sprintf(`{"name":"q%d"}`, i), http.StatusCreated, &q); err != nil {
		return "", err
	}
	path += "/" + q.ID
	return path, c.Do(ctx, i%len(c.Nodes), p, http.MethodPost, path+"/groups", `{"groups":[{"name":"g"}]}`, http.StatusCreated, nil)
}

func (c scaled) send(ctx context.Context, node, i int, queue string) error {
	return c.Do(ctx, node, i%len(c.Projects), http.MethodPost, queue+"/messages", `{"messages":[{"body":"x"}]}`, http.StatusCreated, nil)
}

// tellIdle tells what the nodes take while nothing is done.
func (c scaled) tellIdle(ctx context.Context, what string, o options) {
	rest := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	rest(o.settle)
	before, _ := c.usage()
	rest(o.idle)
	after, memory := c.usage()
	row(what, "%.1f %% of a core for all nodes, %d MB a node", 100*(after-before).Seconds()/o.idle.Seconds(), memory/int64(len(c.Nodes))>>20)
}

// usage is the processor time of all nodes so far, and the memory that they have now.
func (c scaled) usage() (processor time.Duration, memory int64) {
	for _, n := range c.Nodes {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.Process.Pid()))
		if err != nil {
			continue
		}
		_, rest, _ := strings.Cut(string(text), ") ")
		fields := strings.Fields(rest) // from the third on
		pages, _ := strconv.ParseInt(fields[21], 10, 64)
		memory += pages * int64(syscall.Getpagesize())
	}
	return c.CPUTime(), memory
}

// groupsOf returns the path of the group of each queue.
func (c scaled) groupsOf(ctx context.Context, queues []string) ([]string, error) {
	groups := make([]string, len(queues))
	_, err := load.Each(ctx, len(queues), 16, func(ctx context.Context, i int) error {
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

// take consumes some messages of a group and acknowledges them.
func (c scaled) take(ctx context.Context, node, i int, group string) (int, error) {
	var got []struct{ Handler string }
	project := i % len(c.Projects)
	if err := c.Do(ctx, node, project, http.MethodGet, group+"/messages?time_wait=3", "", http.StatusOK, &got); err != nil || len(got) == 0 {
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
