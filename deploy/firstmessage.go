package deploy

import (
	"context"
	"errors"

	"dms/deploy/internal/noderpc"
	"dms/mapping/control"
	"dms/mapping/dms"
)

// firstTopic asks a node for the first message in its replica of a queue. If all replicas begin
// there, the messages before it have expired and are not missing.
const firstTopic = "front"

// tellFirstMessages answers such questions of other nodes.
func (n *Node) tellFirstMessages(context.Context) (stop, error) {
	return answerNodes(n, firstTopic, n.firstMessage)
}

// firstMessage returns the first sequence in this node's replica of a queue, 0 if the replica is
// empty, and nil if the node has none. It asks the member itself, because any replica may answer a read, and one may be damaged.
func (n *Node) firstMessage(_ context.Context, queue dms.QueueRef) (first *uint64, err error) {
	if n.catchingUp.Load() { // a partial copy proves nothing, and has not applied recent purges
		return nil, nil
	}
	all, err := n.replicasOf(queue)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if first == nil {
			first = new(uint64)
		}
		if r.Messages > 0 && (*first == 0 || r.First < *first) {
			*first = r.First
		}
	}
	if first == nil && n.apiNodes == replicas {
		return nil, errNotLoaded
	}
	return first, nil
}

// errNotLoaded says that the node lacks a replica although each node has one.
var errNotLoaded = errors.New("this node has not loaded its replica of the queue")

// firstMessages returns a function that asks all nodes with a replica of a queue for its first
// message.
func firstMessages(store *control.Store, nodes int) func(context.Context, dms.QueueRef) ([]uint64, error) {
	return func(ctx context.Context, queue dms.QueueRef) ([]uint64, error) {
		all, err := noderpc.Ask[*uint64](ctx, store, nodes, firstTopic, queue)
		var firsts []uint64
		for _, first := range all {
			if first != nil {
				firsts = append(firsts, *first)
			}
		}
		return firsts, err
	}
}
