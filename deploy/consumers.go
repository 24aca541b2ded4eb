package deploy

import (
	"context"

	"dms/deploy/internal/noderpc"
	"dms/mapping"
	"dms/mapping/consumers"
	"dms/mapping/control"
	"dms/mapping/dms"
)

// What nodes ask and tell each other about consumers.
const (
	consumersTopic = "consumers" // who consumes from a group through a node
	settledTopic   = "flight"    // messages that were settled or extended through another node
)

// tellConsumers tells other nodes who consumes through this one.
func (n *Node) tellConsumers(context.Context) (stop, error) {
	return answerNodes(n, consumersTopic, func(_ context.Context, group dms.GroupRef) (dms.Consumers, error) {
		return n.broker.Attending(group), nil
	})
}

// hearSettled hears from other nodes which messages were settled through them.
func (n *Node) hearSettled(context.Context) (stop, error) {
	return answerNodes(n, settledTopic, func(_ context.Context, words []consumers.Word) (struct{}, error) {
		n.broker.Attended(words)
		return struct{}{}, nil
	})
}

// consumersElsewhere lets the broker ask and tell all nodes. If a node does not hear that a message
// was settled, it shows the message as in flight until its time to acknowledge ends.
func consumersElsewhere(store *control.Store, nodes int) mapping.Attendance {
	return mapping.Attendance{
		Ask: func(ctx context.Context, group dms.GroupRef) ([]dms.Consumers, error) {
			return noderpc.Ask[dms.Consumers](ctx, store, nodes, consumersTopic, group)
		},
		Tell: func(ctx context.Context, words []consumers.Word) {
			_, _ = noderpc.Ask[struct{}](ctx, store, nodes, settledTopic, words)
		},
	}
}
