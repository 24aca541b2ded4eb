package api

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// watcher follows the events of a project at one node.
type watcher struct {
	t     testing.TB
	lines *bufio.Reader
	mark  string // of the last event
	last  string
}

func watch(c *nodetest.Caller, mark string) *watcher {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 3*time.Minute)
	c.T.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Base+"/events", nil)
	if err != nil {
		c.T.Fatal(err)
	}
	req.Header.Set("X-Auth-Token", c.Token)
	if mark != "" {
		req.Header.Set("Last-Event-ID", mark)
	}
	resp, err := c.Client.Do(req)
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		c.T.Fatalf("events are answered with %d", resp.StatusCode)
	}
	return &watcher{t: c.T, lines: bufio.NewReader(resp.Body)}
}

// until reads to an event with all the parts and returns its data.
func (w *watcher) until(event string, parts ...string) string {
	w.t.Helper()
	name := ""
	for {
		line, err := w.lines.ReadString('\n')
		if err != nil {
			w.t.Fatalf("waiting for %s with %q: %v; the last event was %s", event, parts, err, w.last)
		}
		line = strings.TrimSuffix(line, "\n")
		if id, ok := strings.CutPrefix(line, "id: "); ok {
			w.mark = id
		}
		if n, ok := strings.CutPrefix(line, "event: "); ok {
			name = n
		}
		data, ok := strings.CutPrefix(line, "data: ")
		if !ok {
			continue
		}
		w.last = name + " " + data
		all := name == event
		for _, part := range parts {
			all = all && strings.Contains(data, part)
		}
		if all {
			return data
		}
	}
}

func TestEventStreamResumesOnAnotherNode(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	project := c.AccessKey(0).Project
	token := c.Token(t, project, tenancy.Manager)
	at := func(node int) *nodetest.Caller { return nodetest.NewCaller(t, c.URL(t, node), project, token) }
	work := at(0)
	queue, group := work.CreateQueue()
	send := func() { work.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"a"}]}`, nil) }

	w := watch(at(1), "")
	w.until("queues", `"full":true`, queue[len("/queues/"):])
	send()
	w.until("groups", `"available_messages":1,"in_flight_messages":0`)
	work.Must(200, "GET", group+"/messages?max_msgs=1&time_wait=10", "", nil)
	w.until("groups", `"available_messages":1,"in_flight_messages":1`)
	work.Must(201, "POST", "/alarms", `{"name":"backlog","metric":"available_messages","comparison":">","threshold":100}`, nil)
	w.until("alarms", `"name":"backlog"`)

	stopped := make(chan struct{})
	go func() { // awaited below
		defer close(stopped)
		c.Stop(t, 1)
	}()
	w.until("bye", `"reason":"draining"`)
	again := watch(at(2), w.mark)
	again.until("queues", `"full":true`, queue[len("/queues/"):])
	<-stopped
	send()
	// The members that led the queue and its group may have changed.
	again.until("groups", `"available_messages":2`)
	work.Must(204, "DELETE", queue, "", nil)
	again.until("queues", `"removed":["`+queue[len("/queues/"):]+`"]`)
}
