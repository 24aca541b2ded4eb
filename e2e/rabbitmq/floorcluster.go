package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"dms/deploy/keyring"
	"dms/e2e"
	"dms/e2e/workload"
)

const floorAPIPort, floorRoutePort = "8080", "6222"

func floorHost(node int) string { return fmt.Sprint("127.79.9.", node%nodes+1) }

// floorCluster is three processes of the command floor, which only stores messages.
type floorCluster struct {
	unprofiled
	folder    string
	processes []*e2e.Process
}

func startFloor(ctx context.Context, _ options) (broker, error) {
	c := new(floorCluster)
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (c *floorCluster) start(ctx context.Context) (err error) {
	if c.folder, err = os.MkdirTemp("", "dms-floor-"); err != nil {
		return err
	}
	binary, keys := filepath.Join(c.folder, "floor"), filepath.Join(c.folder, "keys")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", binary, "dms/e2e/rabbitmq/floor").CombinedOutput(); err != nil {
		return fmt.Errorf("build the floor: %w\n%s", err, out)
	}
	if err := keyring.Init(keys); err != nil {
		return err
	}
	var routes []string
	for node := range nodes {
		routes = append(routes, "nats-route://"+floorHost(node)+":"+floorRoutePort)
	}
	for node := range nodes {
		p, err := e2e.Launch(exec.Command(binary, "-host", floorHost(node), "-api-port", floorAPIPort, "-route-port", floorRoutePort,
			"-routes", strings.Join(routes, ","), "-keys", keys, "-data", filepath.Join(c.folder, floorHost(node))), os.Stderr)
		if err != nil {
			return err
		}
		c.processes = append(c.processes, p)
	}
	// The cluster is ready once every node can create a stream.
	for node, end := 0, time.Now().Add(patience); node < nodes; {
		if _, err = floorCaller(ctx, node).call(http.MethodPut, "/ready", nil); err == nil {
			node++
		} else if workload.Pause(ctx, 200*time.Millisecond); ctx.Err() != nil || time.Now().After(end) {
			return fmt.Errorf("the floor is not ready: %w", err)
		}
	}
	return nil
}

func (*floorCluster) name() string { return "the floor" }

func (c *floorCluster) pids() (all []int) {
	for _, p := range c.processes {
		all = append(all, p.Pid())
	}
	return all
}

func (c *floorCluster) close() (err error) {
	for _, p := range c.processes {
		err = errors.Join(err, p.Kill())
	}
	return errors.Join(err, os.RemoveAll(c.folder))
}

// floorQueue is the path of a queue.
type floorQueue string

func floorCaller(ctx context.Context, node int) *caller {
	return &caller{ctx: ctx, base: "http://" + floorHost(node) + ":" + floorAPIPort, header: http.Header{}}
}

func (*floorCluster) createQueue(ctx context.Context, node int, _ queueKind) (queue, error) {
	path := "/" + rand.Text()
	_, err := floorCaller(ctx, node).call(http.MethodPut, path, nil)
	return floorQueue(path), err
}

func (q floorQueue) delete(ctx context.Context) error {
	_, err := floorCaller(ctx, 0).call(http.MethodDelete, string(q), nil)
	return err
}

func (q floorQueue) producer(ctx context.Context, node, batch int, body appendBody) (step, error) {
	c := floorCaller(ctx, node)
	var request []byte
	return func() (int, error) {
		request = request[:0]
		for range batch {
			request = append(body(request), '\n')
		}
		_, err := c.call(http.MethodPost, string(q), request)
		return batch, err
	}, nil
}

func (floorQueue) consumer(context.Context, int, int, int, checkBody) (step, error) {
	return nil, errors.ErrUnsupported
}

func (floorQueue) rewind(context.Context) error { return errors.ErrUnsupported }
