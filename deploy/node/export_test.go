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
	r := n.running.Load()
	conn, err := r.tenants.Accounts.Connect(ctx, id)
	return r.queues.broker, conn, err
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
	r := n.running.Load()
	return Services{r.control.nodes, r.control.records, r.queues.stats, r.queues.hibernator, r.rotation, r.repair}
}
