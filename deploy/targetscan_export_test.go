package deploy

import (
	"context"

	"dms/mapping"
	"dms/tenancy"

	"github.com/nats-io/nats.go"
)

// ProjectStorage returns the node's broker, and a connection that bypasses it.
func (n *Node) ProjectStorage(ctx context.Context, id tenancy.ProjectID) (*mapping.Broker, *nats.Conn, error) {
	conn, err := n.tenants.accounts.Connect(ctx, id)
	return n.broker, conn, err
}
