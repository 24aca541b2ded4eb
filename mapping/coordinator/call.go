package coordinator

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"dms/mapping/coordinator/idle"
	"dms/mapping/coordinator/peer"
	"dms/mapping/journal"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/scratch"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

var errNoCoordinator = errors.New("timed out waiting for a queue coordinator")

type response[A any] struct {
	value A
	err   error
}

// firstResponse returns a callback that never blocks, although a failed coordinator also rejects the requests that it has just served.
func firstResponse[A any]() (<-chan response[A], func(A, error)) {
	responses := make(chan response[A], 1)
	return responses, func(a A, err error) {
		select {
		case responses <- response[A]{a, err}:
		default:
		}
	}
}

// Call sends a request to the queue's coordinator, on any node, and starts one if there is none. It retries after a failover
// or a lost response, so a request may be applied by two coordinators.
func Call[Q, A any](ctx context.Context, m *Manager, q *store.Queue, op method[Q, A], request Q) (result A, err error) {
	timeout := jsclient.FailoverTimeout
	if op.poll != nil {
		timeout += op.poll.wait(request)
	}
	original, started, id, mayBeApplied := request, time.Now(), rand.Text(), false
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errNoCoordinator)
	defer cancel()
	// The pauses grow slowly, because a successor usually serves within half a second.
	for backoff := tick.NewSlowBackoff(jsclient.FirstPause, jsclient.LongestPause); ; {
		var c *Coordinator
		var node string
		c, node, err = m.locate(ctx, q)
		located := err == nil
		switch {
		case !located:
		case c != nil:
			r, responded := callLocal(ctx, c, op, request)
			if !responded {
				return result, errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
			}
			result, err = r.value, r.err
		default:
			result, err = callNode(ctx, m, q, node, op, request, id)
		}
		switch {
		case err == nil:
			if settled, ok := any(&result).(*settleResults); ok {
				settled.Retried = mayBeApplied
			}
			return result, nil
		case errors.Is(err, tenancy.ErrFrozen), m.Store.Base.Err() != nil && m.frozen():
			return result, ErrFrozen
		case m.Store.Base.Err() != nil:
			return result, ErrStopping
		case errors.Is(err, ErrMoved), errors.Is(err, errPanicked), errors.Is(err, idle.ErrHibernated):
			return result, err
		case !isRetryable(err, located):
			return result, readError(err)
		}
		mayBeApplied = mayBeApplied || located && !errors.Is(err, peer.ErrNotApplied)
		if op.retry != nil {
			request = op.retry(original, time.Since(started), mayBeApplied)
		}
		if !backoff.Wait(ctx) {
			return result, errcode.Wrap(errcode.Unavailable, err)
		}
	}
}

// isRetryable reports whether another attempt may succeed. located is false if err comes from the search for the coordinator.
func isRetryable(err error, located bool) bool {
	if own, ok := errors.AsType[*errcode.Error](err); ok && own.Code != errcode.Unavailable && own.Code != errcode.Internal {
		return false
	}
	return !located || errors.Is(err, peer.ErrElsewhere) || errors.Is(err, journal.ErrFenced) || errors.Is(err, peer.ErrNoResponse) || jsclient.IsTransient(err)
}

// callLocal makes one attempt at a coordinator on this node. It returns false if ctx ends first.
func callLocal[Q, A any](ctx context.Context, c *Coordinator, op method[Q, A], request Q) (r response[A], responded bool) {
	responses, respond := firstResponse[A]()
	if !c.try(func() { op.handle(c, request, respond) }) {
		return response[A]{err: errPanicked}, true
	}
	for {
		select {
		case r = <-responses:
			if !errors.Is(r.err, peer.ErrStillWaiting) {
				return r, true
			}
		case <-c.failure:
			if len(responses) == 0 {
				return response[A]{err: errFailed}, true
			}
		case <-ctx.Done():
			return r, false
		}
	}
}

// callNode makes one attempt at the coordinator on another node. All attempts of a request have the same id.
func callNode[Q, A any](ctx context.Context, m *Manager, q *store.Queue, node string, op method[Q, A], request Q, id string) (result A, err error) {
	l := m.lookupOf(q.Ref.Queue)
	r := peer.Request{Queue: q.Ref, Method: op.name, Body: op.encodeRequest(request, l.binaryNode.Load() == node)}
	if op.once {
		r.ID = id
	}
	if op.poll != nil {
		r.StatusCheck = func() []byte { return jsclient.JSON(op.poll.statusCheck(request)) }
	}
	body, stale, err := m.node.peers.Call(ctx, node, r)
	if stale {
		l.node.CompareAndSwap(node, "")
	}
	if err == nil {
		err = op.decodeResponse(body, &result)
	}
	if err == nil && op.binary != nil && *op.binary.offer(&result) {
		*op.binary.offer(&result) = false
		l.binaryNode.Store(node)
	}
	return result, err
}

// listen connects this node to the other nodes, unless conn is nil.
func (n *Node) listen(conn *nats.Conn) (err error) {
	if conn == nil {
		return nil
	}
	if n.peers, err = peer.NewClient(n.base, conn, n.Name()); err != nil {
		return err
	}
	n.server = peer.NewServer(n.dispatch, conn.PublishMsg, n.accountOf)
	if n.requestSub, err = conn.Subscribe(peer.Subject(n.Name()), n.server.Receive); err != nil {
		return err
	}
	if err := n.peers.OnUsage(n.base, n.receiveUsage, n.reclaimSpace); err != nil {
		return err
	}
	if err := n.peers.OnDelaySwitch(n.base, n.finishSendsBefore); err != nil {
		return err
	}
	n.loadSub, err = n.peers.OnLoad(n.recordLoad)
	return err
}

func (n *Node) Disconnect() {
	if n.peers != nil {
		_ = n.requestSub.Unsubscribe() // fails only on a closed connection
		_ = n.loadSub.Unsubscribe()
		n.peers.Close()
	}
}

// isPeer reports whether the name is that of another node, and this node can send requests.
func (n *Node) isPeer(name string) bool { return n.peers != nil && name != "" && name != n.Name() }

// dispatch passes another node's request to the queue's coordinator. It must not block: one goroutine dispatches all requests.
func (n *Node) dispatch(in peer.Incoming) {
	project, queue := in.Queue.Project, in.Queue.Queue
	changing := n.isOpening(project, queue) // checked first, because the coordinator may finish opening meanwhile
	c := n.coordinatorOf(project, queue)
	changing = changing || c == nil && n.isHandingOver(project, queue) // in both cases, the other node must not take over
	switch m := remoteMethods[in.Method]; {
	case in.Method == "" && (c != nil || changing):
		in.Respond(nil)
	case c == nil && changing:
		in.Reject(peer.ErrStarting)
	case c == nil || m == nil:
		in.Reject(peer.ErrNotApplied)
	default:
		if !c.try(func() { m.serveRemote(c, in) }) {
			in.Reject(errPanicked)
		}
	}
}

func (op method[Q, A]) serveRemote(c *Coordinator, in peer.Incoming) {
	var request Q
	if err := op.decodeRequest(in.Body, &request); err != nil {
		in.Reject(err)
		return
	}
	if op.poll != nil {
		if sender, known := in.Sender(); known {
			op.poll.setSender(&request, c.node.peers.WhileAlive(sender))
		}
	}
	op.handle(c, request, func(a A, err error) {
		if op.binary != nil {
			*op.binary.offer(&a) = true
		}
		switch {
		case err != nil:
			in.Reject(err)
		case op.response == nil:
			in.Respond(jsclient.JSON(a))
		default:
			// The caller may hold Coordinator.mu, or be the goroutine that dispatches the requests of all projects.
			go c.try(func() { // not spawn, because a stopping node must still respond
				scratch.Use(func(body []byte) []byte {
					body = op.response.encode(body, request, a)
					in.Respond(body)
					return body
				})
			})
		}
	})
}
