package deploy

import (
	"context"

	"dms/deploy/internal/upgrade"
	"dms/mapping"
	"dms/mapping/control"
	"dms/tenancy"

	"github.com/nats-io/nats.go"
)

// FormatGate returns the store of the cluster's data format, and the function that raises it.
func (n *Node) FormatGate() (*control.Store, func(context.Context) error) {
	return n.control, func(ctx context.Context) error { return n.formats.Allow(ctx, upgrade.Copies) }
}

// ProjectStorage returns the node's broker, and a connection that bypasses it.
func (n *Node) ProjectStorage(ctx context.Context, id tenancy.ProjectID) (*mapping.Broker, *nats.Conn, error) {
	conn, err := n.tenants.accounts.Connect(ctx, id)
	return n.broker, conn, err
}
