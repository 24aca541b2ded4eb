package noderpc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"dms/tenancy/storage/jsclient"
)

// Subjects of requests to all nodes, and of their responses. Nothing stores them.
const (
	requestSubject  = "node.ask."
	responseSubject = "node.answer."
)

type response struct {
	Node  string
	Parts [][]byte
}

// piece is one message of a response. Large responses have several.
type piece struct {
	ID    string `json:"id"`
	Node  string `json:"node"`
	Total int    `json:"total"`
	Data  []byte `json:"data"`
}

// serve handles the requests on a topic, one at a time. Waiting requests with the same body share one call of f, which returns the
// parts of the response, each at most 512 KiB. stop waits for a response that is in progress.
func (e *Endpoint) serve(topic string, f func(body string) ([][]byte, error), failed func(error)) (stop func(), err error) {
	waiting := &backlog{ids: make(map[string][]string), ready: make(chan struct{}, 1)}
	sub, err := e.Conn.Subscribe(requestSubject+topic, func(m *nats.Msg) {
		id, body, _ := strings.Cut(string(m.Data), "\n")
		if err := waiting.add(id, body); err != nil {
			failed(err)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("serve %s: %w", topic, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() { // ends through stop
		for body, ids := waiting.next(ctx); ctx.Err() == nil; body, ids = waiting.next(ctx) {
			parts, err := f(body)
			if err != nil {
				failed(err)
				continue
			}
			for _, id := range ids {
				for _, p := range parts {
					if err := e.Conn.Publish(responseSubject+topic, jsclient.JSON(piece{id, e.Name, len(parts), p})); err != nil {
						failed(err)
					}
				}
			}
		}
	})
	return func() {
		cancel()
		_ = sub.Unsubscribe() // it fails only when the connection is closed
		work.Wait()
	}, nil
}

// call waits for need of the named nodes, or until the timeout. Responses of other nodes are returned, but do not count.
// Concurrent callers with the same arguments share a request that is sent after their calls, and must not modify the result.
func (e *Endpoint) call(ctx context.Context, topic, body string, names []string, need int, within time.Duration) ([]response, error) {
	r := e.rounds.join(roundKey{topic, body, strings.Join(names, " "), need, within}, func() ([]response, error) {
		return e.request(topic, body, names, need, within)
	})
	select {
	case <-r.done:
		return r.responses, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("call %s: %w", topic, ctx.Err())
	}
}

// request sends one request to all nodes. Its body must be a single line.
func (e *Endpoint) request(topic, body string, names []string, need int, within time.Duration) ([]response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	sub, err := e.Conn.SubscribeSync(responseSubject + topic)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", topic, err)
	}
	defer func() { _ = sub.Unsubscribe() }()
	id := nats.NewInbox()
	// The other nodes must know the subscription before they get the request.
	if err := e.Conn.FlushWithContext(ctx); err != nil && ctx.Err() == nil {
		if errors.Is(err, nats.ErrConnectionClosed) && !e.Conn.IsClosed() { // nats.go ends a flush with this error when it reconnects
			err = nats.ErrConnectionReconnecting
		}
		return nil, fmt.Errorf("call %s: %w", topic, err)
	}
	request := id
	if body != "" {
		request += "\n" + body
	}
	if err := e.Conn.Publish(requestSubject+topic, []byte(request)); err != nil {
		return nil, fmt.Errorf("call %s: %w", topic, err)
	}
	received := make(map[string]*response)
	var complete []response
	for need > 0 {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			if ctx.Err() != nil {
				return complete, nil
			}
			return nil, fmt.Errorf("call %s: %w", topic, err)
		}
		// All callers receive all responses of a topic. The search avoids decoding those of other callers.
		var p piece
		if !bytes.Contains(m.Data, []byte(id)) || json.Unmarshal(m.Data, &p) != nil || p.ID != id {
			continue
		}
		a := received[p.Node]
		if a == nil {
			a = &response{Node: p.Node}
			received[p.Node] = a
		}
		if a.Parts = append(a.Parts, p.Data); len(a.Parts) == p.Total {
			complete = append(complete, *a)
			if slices.Contains(names, a.Node) {
				need--
			}
		}
	}
	return complete, nil
}
