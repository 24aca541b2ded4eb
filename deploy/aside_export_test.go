package deploy

import (
	"context"

	"dms/mapping/control"
)

// FormatGate returns the store of the cluster's data format, and the function that raises it.
func (n *Node) FormatGate() (*control.Store, func(context.Context) error) {
	return n.control, n.allowCopies
}
