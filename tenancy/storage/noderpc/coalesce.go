package noderpc

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Tenants can trigger requests to all nodes. Both ends coalesce equal ones, so that one project's burst displaces no others.
const (
	// maxBacklog limits the bytes of the requests that wait on one topic.
	maxBacklog = 4 << 20
	// roundInterval is how long a request waits for an equal one to finish, which takes its full timeout while a node is down.
	roundInterval = 100 * time.Millisecond
)

var errBacklogFull = errors.New("dropped a request of another node: too many requests are waiting")

// backlog holds the received requests of one topic, grouped by body.
type backlog struct {
	ready chan struct{} // signals an addition

	mu     sync.Mutex
	bodies []string            // oldest first
	ids    map[string][]string // by body
	bytes  int
}

func (b *backlog) add(id, body string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes >= maxBacklog {
		return errBacklogFull
	}
	if b.ids[body] == nil {
		b.bodies = append(b.bodies, body)
	}
	b.ids[body] = append(b.ids[body], id)
	b.bytes += len(id) + len(body)
	select {
	case b.ready <- struct{}{}:
	default:
	}
	return nil
}

// next removes the oldest body, and returns it with the IDs of its requests. It waits for one until ctx ends.
func (b *backlog) next(ctx context.Context) (body string, ids []string) {
	for b.mu.Lock(); len(b.bodies) == 0; b.mu.Lock() {
		b.mu.Unlock()
		select {
		case <-b.ready:
		case <-ctx.Done():
			return "", nil
		}
	}
	defer b.mu.Unlock()
	body, b.bodies[0], b.bodies = b.bodies[0], "", b.bodies[1:]
	ids = b.ids[body]
	delete(b.ids, body)
	for _, id := range ids {
		b.bytes -= len(id) + len(body)
	}
	return body, ids
}

// roundKey identifies equal calls of Endpoint.call.
type roundKey struct {
	topic, body, names string
	need               int
	within             time.Duration
}

// round is one request to all nodes. Its result is set when done is closed.
type round struct {
	done      chan struct{}
	responses []response
	err       error
}

type rounds struct {
	mu   sync.Mutex
	next map[roundKey]*round // has the key while run is active; the value is nil until a caller waits
}

// join returns a round that has not been sent yet, so its responses are never older than the call.
func (rs *rounds) join(key roundKey, send func() ([]response, error)) *round {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.next == nil {
		rs.next = make(map[roundKey]*round)
	}
	r, running := rs.next[key]
	if r == nil {
		r = &round{done: make(chan struct{})}
		rs.next[key] = r
	}
	if !running {
		go rs.run(key, send)
	}
	return r
}

// run sends the rounds of a key until no caller waits.
func (rs *rounds) run(key roundKey, send func() ([]response, error)) {
	for r := rs.take(key); r != nil; r = rs.take(key) {
		go func() { // ends with the request's timeout, or with the connection
			defer close(r.done)
			r.responses, r.err = send()
		}()
		select {
		case <-r.done:
		case <-time.After(roundInterval):
		}
	}
}

func (rs *rounds) take(key roundKey) *round {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.next[key]
	if rs.next[key] = nil; r == nil {
		delete(rs.next, key)
	}
	return r
}
