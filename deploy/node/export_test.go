package node

import (
	"context"

	"dms/deploy/maintenance"
	"dms/deploy/repair"
	"dms/deploy/stats"
	"dms/mapping"
	"dms/tenancy"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

// ProjectStorage returns the node's broker, and a connection that bypasses it.
func (n *Node) ProjectStorage(ctx context.Context, id tenancy.ProjectID) (*mapping.Broker, *nats.Conn, error) {
	conn, err := n.tenants.Accounts.Connect(ctx, id)
	return n.broker, conn, err
}

// Services are the parts of a node that send requests to all nodes.
type Services struct {
	Nodes      *noderpc.Endpoint
	Records    *kv.Bucket
	Stats      *stats.Queues
	Hibernator *maintenance.Hibernator
	Rotation   *maintenance.KeyRotation
	Repair     *repair.Repairer
}

func (n *Node) Services() Services {
	return Services{n.nodes, n.control, &n.stats, &n.hibernator, n.rotation, n.repair}
}
