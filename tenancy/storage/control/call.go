package control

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

// Response is the reply of one node.
type Response struct {
	Node  string   `json:"node"`
	Parts [][]byte `json:"-"`
}

// piece is one message of a response. Large responses have several.
type piece struct {
	ID    string `json:"id"`
	Node  string `json:"node"`
	Total int    `json:"total"`
	Data  []byte `json:"data"`
}

// Serve handles requests on a topic. f returns the parts of the response, each at most 512 KiB.
// It is called for one request at a time. stop ends serving, and waits for a response that is in
// progress.
func (s *Store) Serve(topic, node string, f func(context.Context) ([][]byte, error), failed func(error)) (stop func(), err error) {
	return s.ServeAbout(topic, node, func(ctx context.Context, _ string) ([][]byte, error) { return f(ctx) }, failed)
}

// ServeAbout is Serve for requests with a body. Waiting requests with the same body share one call of f.
func (s *Store) ServeAbout(topic, node string, f func(ctx context.Context, about string) ([][]byte, error), failed func(error)) (stop func(), err error) {
	waiting := &backlog{ids: make(map[string][]string), ready: make(chan struct{}, 1)}
	sub, err := s.conn.Subscribe(requestSubject+topic, func(m *nats.Msg) {
		id, about, _ := strings.Cut(string(m.Data), "\n")
		if err := waiting.add(id, about); err != nil {
			failed(err)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("serve %s: %w", topic, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() { // ends through stop
		for about, ids := waiting.next(ctx); ctx.Err() == nil; about, ids = waiting.next(ctx) {
			parts, err := f(ctx, about)
			if err != nil {
				failed(err)
				continue
			}
			for _, id := range ids {
				for _, p := range parts {
					if err := s.conn.Publish(responseSubject+topic, jsclient.JSON(piece{id, node, len(parts), p})); err != nil {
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

// Call queries all nodes. It returns the complete responses as soon as there are enough for the number of
// nodes, or at the timeout.
func (s *Store) Call(ctx context.Context, topic string, nodes int, within time.Duration) ([]Response, error) {
	return s.CallAbout(ctx, topic, "", nodes, within)
}

// CallAbout is Call with an argument for the nodes. The argument must be a single line.
func (s *Store) CallAbout(ctx context.Context, topic, about string, nodes int, within time.Duration) ([]Response, error) {
	return s.ask(ctx, topic, about, nil, nodes, within)
}

// CallNodes is CallAbout, but waits for need of the named nodes. Responses of other nodes are returned, but do not count.
// Concurrent callers with the same arguments share a request that is sent after their calls, and must not modify the result.
func (s *Store) CallNodes(ctx context.Context, topic, about string, names []string, need int, within time.Duration) ([]Response, error) {
	r := s.rounds.join(roundKey{topic, about, strings.Join(names, " "), need, within}, func() ([]Response, error) {
		return s.ask(context.Background(), topic, about, names, need, within)
	})
	select {
	case <-r.done:
		return r.answers, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("ask %s: %w", topic, ctx.Err())
	}
}

// ask sends one request. If names is nil, every node counts.
func (s *Store) ask(ctx context.Context, topic, about string, names []string, need int, within time.Duration) ([]Response, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, within, errEnough)
	defer cancel()
	sub, err := s.conn.SubscribeSync(responseSubject + topic)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", topic, err)
	}
	defer func() { _ = sub.Unsubscribe() }()
	id := nats.NewInbox()
	// The other nodes must know the subscription before they get the request.
	if err := s.conn.FlushWithContext(ctx); err != nil && ctx.Err() == nil {
		if errors.Is(err, nats.ErrConnectionClosed) && !s.conn.IsClosed() { // nats.go ends a flush with this error when it reconnects
			err = nats.ErrConnectionReconnecting
		}
		return nil, fmt.Errorf("ask %s: %w", topic, err)
	}
	request := id
	if about != "" {
		request += "\n" + about
	}
	if err := s.conn.Publish(requestSubject+topic, []byte(request)); err != nil {
		return nil, fmt.Errorf("ask %s: %w", topic, err)
	}
	heard := make(map[string]*Response)
	var whole []Response
	for need > 0 {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			if errors.Is(context.Cause(ctx), errEnough) {
				return whole, nil
			}
			return nil, fmt.Errorf("ask %s: %w", topic, err)
		}
		// All callers receive all responses of a topic. The search avoids decoding those of other callers.
		var p piece
		if !bytes.Contains(m.Data, []byte(id)) || json.Unmarshal(m.Data, &p) != nil || p.ID != id {
			continue
		}
		a := heard[p.Node]
		if a == nil {
			a = &Response{Node: p.Node}
			heard[p.Node] = a
		}
		if a.Parts = append(a.Parts, p.Data); len(a.Parts) == p.Total {
			whole = append(whole, *a)
			if names == nil || slices.Contains(names, a.Node) {
				need--
			}
		}
	}
	return whole, nil
}

var errEnough = errors.New("what has come is enough")
