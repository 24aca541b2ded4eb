package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// dmsQueue is a queue that is used through the REST API.
type dmsQueue struct {
	dmsCluster
	kind   queueKind
	path   string
	groups []string // their paths
}

func (c dmsCluster) queuesPath() string { return "/v2/" + c.Projects[0].ID + "/queues" }

func (c dmsCluster) createQueue(ctx context.Context, node int, kind queueKind) (queue, error) {
	name, mode := "q"+rand.Text(), "NORMAL"
	if kind.sqs {
		return c.createSQSQueue(ctx, node, name)
	}
	if kind.keys > 0 {
		mode = "FIFO"
	}
	var created struct{ ID string }
	if err := c.Do(ctx, node%nodes, 0, http.MethodPost, c.queuesPath(), fmt.Sprintf(`{"name":%q,"queue_mode":%q}`, name, mode), http.StatusCreated, &created); err != nil {
		return nil, err
	}
	q := &dmsQueue{dmsCluster: c, kind: kind, path: c.queuesPath() + "/" + created.ID}
	return q, q.createGroups(ctx, node)
}

func (q *dmsQueue) createGroups(ctx context.Context, node int) error {
	for range q.kind.groups() {
		var created struct{ Groups [1]struct{ ID string } }
		if err := q.Do(ctx, node%nodes, 0, http.MethodPost, q.path+"/groups", `{"groups":[{"name":"g`+rand.Text()+`"}]}`, http.StatusCreated, &created); err != nil {
			return err
		}
		q.groups = append(q.groups, q.path+"/groups/"+created.Groups[0].ID)
	}
	return nil
}

// rewind replaces the groups. Unlike a seek, that also gives each round new durable consumers, which JetStream places at random.
func (q *dmsQueue) rewind(ctx context.Context) (err error) {
	for _, group := range q.groups {
		err = errors.Join(err, q.Do(ctx, 0, 0, http.MethodDelete, group, "", http.StatusNoContent, nil))
	}
	q.groups = nil
	return errors.Join(err, q.createGroups(ctx, 0))
}

func (q *dmsQueue) delete(ctx context.Context) error {
	return q.Do(ctx, 0, 0, http.MethodDelete, q.path, "", http.StatusNoContent, nil)
}

func (c dmsCluster) restCaller(ctx context.Context, node int) *caller {
	header := http.Header{"Content-Type": {"application/json"}, "X-Auth-Token": {c.Projects[0].Token}}
	return &caller{ctx: ctx, base: "http://" + c.Nodes[node%nodes].Address, header: header}
}

// messagesRoute is below a queue for sends, and below a group for polls.
func messagesRoute(batch int) string {
	if batch > smallBatch {
		return "/bulk/messages"
	}
	return "/messages"
}

func (q *dmsQueue) producer(ctx context.Context, node, batch int, body appendBody) (step, error) {
	c, path, sent := q.restCaller(ctx, node), q.path+messagesRoute(batch), 0
	var request []byte
	return func() (int, error) {
		request = append(request[:0], `{"messages":[`...)
		for range batch {
			request = body(append(request, `{"body":"`...))
			if q.kind.keys > 0 {
				request = strconv.AppendInt(append(request, `","group_key":"k`...), int64(sent%q.kind.keys), 10)
			}
			request = append(request, `"},`...)
			sent++
		}
		request = closeList(request)
		response, err := c.call(http.MethodPost, path, request)
		if err == nil && bytes.Count(response, []byte(`"state":0`)) != batch {
			err = fmt.Errorf("a message was rejected: %.300s", response)
		}
		return batch, err
	}, nil
}

func (q *dmsQueue) consumer(ctx context.Context, node, group, batch int, received checkBody) (step, error) {
	c, ack := q.restCaller(ctx, node), q.groups[group]+"/ack"
	poll := fmt.Sprintf("%s%s?max_msgs=%d&time_wait=20", q.groups[group], messagesRoute(batch), batch)
	var request []byte
	return func() (n int, err error) {
		response, err := c.call(http.MethodGet, poll, nil)
		if err != nil {
			return 0, err
		}
		request = append(request[:0], `{"message":[`...)
		for handle := range stringFields(response, "handler") {
			request = append(append(append(request, `{"status":"success","handler":"`...), handle...), `"},`...)
			n++
		}
		if err := checkBodies(response, "body", n, received); err != nil || n == 0 {
			return 0, err
		}
		request = closeList(request)
		response, err = c.call(http.MethodPost, ack, request)
		if err == nil && !bytes.Contains(response, fmt.Appendf(nil, `"success":%d,"fail":0`, n)) {
			err = fmt.Errorf("an acknowledgement was rejected: %.300s", response)
		}
		return n, err
	}, nil
}
