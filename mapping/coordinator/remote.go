package coordinator

import (
	"encoding/json"

	"dms/mapping/coordinator/peer"

	"github.com/nats-io/nats.go"
)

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
	n.loadSub, err = n.peers.OnLoad(n.recordLoad)
	return err
}

// StopAnswering disconnects this node from the other nodes.
func (n *Node) StopAnswering() {
	if n.peers != nil {
		_ = n.requestSub.Unsubscribe() // fails only on a closed connection
		_ = n.loadSub.Unsubscribe()
		n.peers.Close()
	}
}

// isPeer reports whether the name is that of another node, and this node can send requests.
func (n *Node) isPeer(name string) bool { return n.peers != nil && name != "" && name != n.Name() }

// dispatch passes the request of another node to the queue's coordinator. One goroutine dispatches all requests, so it
// must not block.
func (n *Node) dispatch(in peer.Incoming) {
	project, queue := in.Queue.Project, in.Queue.Queue
	changing := n.isOpening(project, queue) // checked first, because the coordinator may finish opening meanwhile
	h := n.coordinatorOf(project, queue)
	changing = changing || h == nil && n.isHandingOver(project, queue) // in both cases, the other node must not take over
	switch m := remoteMethods[in.Method]; {
	case in.Method == "" && (h != nil || changing):
		in.Respond(nil)
	case h == nil && changing:
		in.Reject(peer.ErrStarting)
	case h == nil || m == nil:
		in.Reject(peer.ErrNotApplied)
	default:
		if !h.try(func() { m.serveRemote(h, in) }) {
			in.Reject(errPanicked)
		}
	}
}

func (m method[Q, A]) serveRemote(h *Coordinator, in peer.Incoming) {
	var request Q
	if err := json.Unmarshal(in.Body, &request); err != nil {
		in.Reject(err)
		return
	}
	if m.poll != nil {
		if sender, known := in.Sender(); known {
			m.poll.setSender(&request, h.s.n.peers.WhileAlive(sender))
		}
	}
	m.handle(h, request, func(a A, err error) {
		if err != nil {
			in.Reject(err)
			return
		}
		in.Respond(m.encode(a))
	})
}
