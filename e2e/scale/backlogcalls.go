package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"

	"dms/cmd/dms/load"
)

// request is by default a GET, or a POST if it has a body.
type request struct {
	method, path, body string
	header             []string
}

// call retries a request through outages, overload and the expiry of its token. It decodes the response into into;
// a *[]byte receives the response as it is.
func (r *backlogRun) call(ctx context.Context, node int, q *backlogQueue, req request, into any) error {
	method, project := http.MethodGet, q.Number%len(r.Projects)
	if req.body != "" {
		method = http.MethodPost
	}
	method = cmp.Or(req.method, method)
	return r.retry(ctx, patience, func() (bool, error) {
		r.tokens.Lock()
		client := r.At(node%len(r.Nodes), project)
		r.tokens.Unlock()
		a, err := client.Do(ctx, method, req.path, req.body, req.header...)
		switch {
		case err != nil:
			return true, err
		case a.Status/100 == 2 && into == nil:
			return false, nil
		case a.Status/100 == 2:
			if raw, ok := into.(*[]byte); ok {
				*raw = a.Body
				return false, nil
			}
			return false, json.Unmarshal(a.Body, into)
		case a.Status == http.StatusUnauthorized:
			r.renewToken(ctx, project)
		}
		transient := a.Status/100 == 5 || a.Status == http.StatusTooManyRequests || a.Status == http.StatusUnauthorized
		return transient, fmt.Errorf("%s %s: %v", method, req.path, a)
	})
}

func (r *backlogRun) renewToken(ctx context.Context, project int) {
	r.tokens.Lock()
	defer r.tokens.Unlock()
	r.Projects[project].Token = ""
	r.Projects[project].Token, _ = r.SignIn(ctx, project) // a failure causes another 401
}

// retry repeats an attempt while its error is transient, all nodes run, and the limit has not passed.
func (r *backlogRun) retry(ctx context.Context, limit time.Duration, attempt func() (transient bool, err error)) error {
	begin := time.Now()
	for shown := begin; ; {
		transient, err := attempt()
		if err == nil || !transient || time.Since(begin) > limit {
			return err
		}
		if time.Since(shown) > progressEvery {
			shown = time.Now()
			fmt.Fprintln(os.Stderr, "  retrying:", err)
		}
		if err := pause(ctx, 500*time.Millisecond); err != nil {
			return err
		}
		if err := r.checkRunning(); err != nil {
			return err
		}
	}
}

// createQueues creates the queues of the backlog and the short queue, with one group each.
func (r *backlogRun) createQueues(ctx context.Context) (string, error) {
	r.state.Queues = make([]*backlogQueue, r.o.queues+1)
	took, err := load.Each(ctx, len(r.state.Queues), 16, func(ctx context.Context, i int) (err error) {
		q, name := &backlogQueue{Number: i}, fmt.Sprint("q", i)
		r.state.Queues[i] = q
		q.Path, err = r.ensure(ctx, q, "/v2/"+r.Projects[i%len(r.Projects)].ID+"/queues", name, `{"name":"`+name+`"}`)
		if err == nil {
			q.Group, err = r.ensure(ctx, q, q.Path+"/groups", "g", `{"groups":[{"name":"g"}]}`)
		}
		return err
	})
	return fmt.Sprintf("took %.1f s", took.Seconds()), err
}

// ensure creates a queue or group, or finds the one that an earlier attempt created, and returns its path.
func (r *backlogRun) ensure(ctx context.Context, q *backlogQueue, collection, name, body string) (string, error) {
	type item struct{ ID, Name string }
	var got struct {
		item
		Queues, Groups []item
	}
	failure := r.call(ctx, q.Number, q, request{path: collection, body: body}, &got)
	if failure != nil {
		if err := r.call(ctx, q.Number, q, request{path: collection}, &got); err != nil {
			return "", err
		}
	}
	for _, found := range append(append(got.Queues, got.Groups...), got.item) {
		if found.Name == name {
			return collection + "/" + found.ID, nil
		}
	}
	return "", fmt.Errorf("create %s: %v", name, failure)
}
