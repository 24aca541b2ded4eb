package main

import (
	"context"
	"fmt"
	"net/http"

	"dms/cmd/dms/load"
	"dms/e2e/cluster"
)

// checkActive has each of o.active queues hold its own message at the same time, and then deliver it.
func checkActive(ctx context.Context, o options) error {
	const callers = 16
	nodes, err := cluster.Start(ctx, cluster.Options{
		Folder: o.folder, Nodes: o.nodes, Network: "127.77.1", Projects: (o.active + perProject - 1) / perProject, Queues: perProject, SleepAfter: o.sleep,
	})
	if err != nil {
		return err
	}
	defer nodes.Close()
	c, queues := scaled{nodes}, make([]string, o.active)
	took, err := load.Each(ctx, o.active, callers, func(ctx context.Context, i int) (err error) {
		if queues[i], err = c.makeQueue(ctx, i); err != nil {
			return err
		}
		return c.callFor(ctx, i, http.MethodPost, queues[i]+"/messages", fmt.Sprintf(`{"messages":[{"body":%q}]}`, queues[i]), http.StatusCreated, nil)
	})
	if err != nil {
		return err
	}
	report := func(what string) {
		_, memory := c.usage()
		row(what, "%d after %.0f s, %d MiB a node", o.active, took.Seconds(), memory/int64(len(c.Nodes))>>20)
	}
	report("queues that hold a message")
	if took, err = load.Each(ctx, o.active, callers, func(ctx context.Context, i int) error { return c.expectOwnPath(ctx, i, queues[i]) }); err != nil {
		return err
	}
	report("queues that delivered it")
	return nil
}

// callFor makes a request about the queue with a number.
func (c scaled) callFor(ctx context.Context, i int, method, path, body string, want int, into any) error {
	return c.Do(ctx, i%len(c.Nodes), i%len(c.Projects), method, path, body, want, into)
}

// expectOwnPath consumes and acknowledges a message whose body is the queue's path.
func (c scaled) expectOwnPath(ctx context.Context, i int, queue string) error {
	var list struct{ Groups []struct{ ID string } }
	if err := c.callFor(ctx, i, http.MethodGet, queue+"/groups", "", http.StatusOK, &list); err != nil {
		return err
	}
	if len(list.Groups) != 1 {
		return fmt.Errorf("%s has %d groups", queue, len(list.Groups))
	}
	group := queue + "/groups/" + list.Groups[0].ID
	var got []struct {
		Message struct{ Body string }
		Handler string
	}
	if err := c.callFor(ctx, i, http.MethodGet, group+"/messages?max_msgs=1&time_wait=60", "", http.StatusOK, &got); err != nil {
		return err
	}
	if len(got) != 1 || got[0].Message.Body != queue {
		return fmt.Errorf("%s delivered %+v", queue, got)
	}
	return c.callFor(ctx, i, http.MethodPost, group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"success"}]}`, got[0].Handler), http.StatusOK, nil)
}
