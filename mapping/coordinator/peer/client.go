package peer

import (
	"context"
	"errors"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// A Client sends requests to other nodes. It is safe for concurrent use.
type Client struct {
	base  context.Context // ends when this node stops
	calls *jsclient.Client

	// mu guards watched. No other lock is taken under it.
	mu      sync.Mutex
	watched map[string]*watch // by node name
}

// NewClient returns the client of the named node. The caller closes it.
func NewClient(base context.Context, conn *nats.Conn, node string) (*Client, error) {
	calls, err := jsclient.NewClient(conn, Subject(node)+responseInfix, nil)
	if err != nil {
		return nil, err
	}
	return &Client{base: base, calls: calls, watched: make(map[string]*watch)}, nil
}

func (c *Client) Close() { c.calls.Close() }

// Request is a call to the coordinator of a queue.
type Request struct {
	Queue  domain.QueueRef
	Method string
	Body   []byte
	// ID is set if the request must not be applied twice. All attempts have the same ID.
	ID string
	// StatusCheck is set for a poll, which may wait indefinitely. It returns the body of a request that the coordinator
	// responds at once with ErrStillWaiting.
	StatusCheck func() []byte
}

func (r Request) message(node string) *nats.Msg {
	header := nats.Header{headerProject: {string(r.Queue.Project)}, headerQueue: {string(r.Queue.Queue)}, headerMethod: {r.Method}}
	if r.ID != "" {
		header[headerID] = []string{r.ID}
	}
	return &nats.Msg{Subject: Subject(node), Data: r.Body, Header: header}
}

// Call sends a request once, and returns the response's body. If stale is true, the caller should look the coordinator up again.
func (c *Client) Call(ctx context.Context, node string, r Request) (body []byte, stale bool, err error) {
	m, err := c.awaitResponse(ctx, node, r)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, true, ErrNotApplied
	case err != nil:
		return nil, !errors.Is(err, ErrNoResponse), err
	}
	if err := errorOf(m); err != nil {
		return nil, errors.Is(err, ErrElsewhere) && !errors.Is(err, ErrStarting), err
	}
	return m.Data, false, nil
}

// awaitResponse waits for a poll as long as the node responds to its status checks, and for another request up to
// responseTimeout. A request or its response can be lost, for example when an embedded NATS server restarts.
func (c *Client) awaitResponse(ctx context.Context, node string, r Request) (*nats.Msg, error) {
	request := r.message(node)
	call, err := c.calls.Start(request)
	if err != nil {
		return nil, err
	}
	defer call.Cancel()
	isPoll, checking, timeout := r.StatusCheck != nil, false, responseTimeout
	if isPoll {
		timeout = SilenceLimit
	}
	for {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		stop := context.AfterFunc(c.WhileAlive(node), cancel)
		m, err := call.NextReply(attempt)
		stop()
		cancel()
		switch {
		case err == nil && m.Header.Get(headerRejected) == statusWaiting:
			checking = false
			continue
		case ctx.Err() == nil && errors.Is(err, context.Canceled):
			return nil, ErrNodeDown
		case err == nil || ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded):
			return m, err
		case checking || !isPoll && !c.Coordinates(ctx, node, r.Queue):
			return nil, ErrElsewhere
		case !isPoll:
			return nil, ErrNoResponse
		}
		checking, request.Data = true, r.StatusCheck()
		if err := call.Put(request); err != nil {
			return nil, err
		}
	}
}

// Coordinates reports whether the node confirms within SilenceLimit that it coordinates the queue. It repeats the probe:
// one that is in transit while the node fails is lost, and only the next one gets "no responders".
func (c *Client) Coordinates(ctx context.Context, node string, queue domain.QueueRef) bool {
	ctx, cancel := context.WithTimeout(ctx, SilenceLimit)
	defer cancel()
	call := c.calls.Expect()
	defer call.Cancel()
	for ctx.Err() == nil && call.Put(Request{Queue: queue}.message(node)) == nil {
		attempt, cancel := context.WithTimeout(ctx, probeEvery)
		m, err := call.NextReply(attempt)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return err == nil && m.Header.Get(headerRejected) == ""
		}
	}
	return false
}

// Peer failure detection. All requests to a peer share one probe. When the last route to the peer closes, the local NATS
// server returns "no responders" immediately. A false positive costs one retry.

const (
	probeEvery = 200 * time.Millisecond
	// watchFor is how long a peer is probed after the last request. The status checks of a waiting poll renew it.
	watchFor = 3 * SilenceLimit
)

// watch is the probe of one peer.
type watch struct {
	alive    context.Context
	lastUsed time.Time // guarded by Client.mu
}

// WhileAlive returns a context that ends when the node is down, or watchFor after the last call for that node.
func (c *Client) WhileAlive(node string) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.watched[node]
	if w == nil {
		alive, end := context.WithCancel(context.Background()) // not c.base: a stopping node still sends requests
		w = &watch{alive: alive}
		c.watched[node] = w
		go c.probe(node, end) // ends with either node
	}
	w.lastUsed = time.Now()
	return w.alive
}

func (c *Client) probe(node string, end func()) {
	for sent := time.Now(); tick.Sleep(c.base, probeEvery-time.Since(sent)); { // no pause after a lost probe
		sent = time.Now()
		down := c.isDown(node)
		c.mu.Lock()
		over := down || time.Since(c.watched[node].lastUsed) > watchFor
		if over {
			delete(c.watched, node)
		}
		c.mu.Unlock()
		if over {
			end()
			return
		}
	}
}

// isDown sends a probe without a queue. A slow node is not down.
func (c *Client) isDown(node string) bool {
	ctx, cancel := context.WithTimeout(c.base, probeEvery)
	defer cancel()
	call, err := c.calls.Start(&nats.Msg{Subject: Subject(node)})
	if err == nil {
		_, err = call.Wait(ctx)
	}
	return errors.Is(err, nats.ErrNoResponders)
}
