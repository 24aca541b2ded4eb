package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"

	"golang.org/x/sync/errgroup"
)

// dmsCluster is DMS with its default settings, called through the REST API.
type dmsCluster struct {
	*cluster.Cluster
	profiles string // the folder for CPU profiles, or empty
}

func startDMS(ctx context.Context, o options) (broker, error) { return startBuild(ctx, o, 0, "") }

// startBuild starts cluster number i with a program, or with the source if binary is empty.
func startBuild(ctx context.Context, o options, i int, binary string) (broker, error) {
	wanted := cluster.Options{Network: fmt.Sprint("127.79.", i), Projects: 1, Queues: o.idleQueues + 100, Stored: 8 << 30, Binary: binary}
	if i > 0 {
		o.profiles = ""
	}
	wanted.Profiles = o.profiles != ""
	if binary == "" {
		wanted.Settings = map[string]any{"queues": map[string]any{}}
	}
	c, err := cluster.Start(ctx, wanted)
	return dmsCluster{c, o.profiles}, err
}

func (dmsCluster) name() string   { return "DMS" }
func (c dmsCluster) close() error { return c.Close() }

func (c dmsCluster) pids() (all []int) {
	for _, n := range c.Nodes {
		all = append(all, n.Process.Pid())
	}
	return all
}

func (c dmsCluster) profile(ctx context.Context, d time.Duration) (wait func() error) {
	var all errgroup.Group
	if c.profiles == "" {
		return all.Wait
	}
	for _, n := range c.Nodes {
		all.Go(func() error {
			a, err := e2e.NewClient(n.AdminURL(), "", nil).Do(ctx, http.MethodGet, fmt.Sprint("/debug/pprof/profile?seconds=", max(1, int(d.Seconds()))), "")
			if err == nil && a.Status != http.StatusOK {
				err = fmt.Errorf("read a profile: %v", a)
			}
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(c.profiles, rand.Text()+".pprof"), a.Body, 0o600)
		})
	}
	return all.Wait
}

type dmsQueue struct {
	dmsCluster
	path, group string
}

func (c dmsCluster) createQueue(ctx context.Context, node int) (queue, error) {
	var created struct {
		ID     string
		Groups []struct{ ID string }
	}
	path := "/v2/" + c.Projects[0].ID + "/queues"
	if err := c.Do(ctx, node%nodes, 0, http.MethodPost, path, `{"name":"q`+rand.Text()+`"}`, http.StatusCreated, &created); err != nil {
		return nil, err
	}
	path += "/" + created.ID
	if err := c.Do(ctx, node%nodes, 0, http.MethodPost, path+"/groups", `{"groups":[{"name":"g"}]}`, http.StatusCreated, &created); err != nil {
		return nil, err
	}
	return dmsQueue{c, path, path + "/groups/" + created.Groups[0].ID}, nil
}

func (q dmsQueue) delete(ctx context.Context) error {
	return q.Do(ctx, 0, 0, http.MethodDelete, q.path, "", http.StatusNoContent, nil)
}

// call makes one request without retries, and fails unless it succeeds.
func (q dmsQueue) call(ctx context.Context, node int, method, path, body string) ([]byte, error) {
	response, err := q.At(node%nodes, 0).Do(ctx, method, path, body)
	if err == nil && response.Status/100 != 2 {
		err = fmt.Errorf("%s %s: %v", method, path, response)
	}
	return response.Body, err
}

func (q dmsQueue) producer(ctx context.Context, node, batch int, body func() string) (step, error) {
	return func() (int, error) {
		messages := make([]string, batch)
		for i := range messages {
			messages[i] = `{"body":"` + body() + `"}`
		}
		response, err := q.call(ctx, node, http.MethodPost, q.path+"/messages", `{"messages":[`+strings.Join(messages, ",")+`]}`)
		if err == nil && bytes.Count(response, []byte(`"state":0`)) != batch {
			err = fmt.Errorf("a message was rejected: %.300s", response)
		}
		return batch, err
	}, nil
}

func (q dmsQueue) consumer(ctx context.Context, node int, received func(string)) (step, error) {
	poll := fmt.Sprintf("%s/messages?max_msgs=%d&time_wait=20", q.group, receiveBatch)
	return func() (int, error) {
		response, err := q.call(ctx, node, http.MethodGet, poll, "")
		var acks []string
		for _, handle := range e2e.Fields(response, "handler") {
			acks = append(acks, `{"status":"success","handler":"`+handle+`"}`)
		}
		if err != nil || len(acks) == 0 {
			return 0, err
		}
		for _, body := range e2e.Fields(response, "body") {
			received(body)
		}
		response, err = q.call(ctx, node, http.MethodPost, q.group+"/ack", `{"message":[`+strings.Join(acks, ",")+`]}`)
		if err == nil && !bytes.Contains(response, []byte(`"fail":0`)) {
			err = fmt.Errorf("an acknowledgement was rejected: %.300s", response)
		}
		return len(acks), err
	}, nil
}
