package auth

import (
	"context"

	"dms/tenancy"
	"dms/tenancy/auth/keystore"
	"dms/tenancy/storage/noderpc"
)

// keysChanged makes each node read the changed access keys before it responds.
var keysChanged = noderpc.Topic[struct{}, struct{}]{Name: "keyschanged"}

// ClusterKeys is the store of access keys, with changes that all nodes apply at once.
type ClusterKeys struct {
	*keystore.Store
	Nodes *noderpc.Endpoint
}

// Change changes a key, and has all nodes read it, so that a new permission or expiry applies when the call returns. A node that
// does not respond reads it within seconds.
func (k ClusterKeys) Change(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, c tenancy.KeyChange) (tenancy.AccessKey, error) {
	key, err := k.Store.Change(ctx, p, id, by, c)
	if err == nil {
		_, _ = keysChanged.Call(ctx, k.Nodes, struct{}{})
	}
	return key, err
}

// Serve applies the changes that any node announces, until stop is called.
func (k ClusterKeys) Serve() (stop func(), err error) {
	return keysChanged.Serve(k.Nodes, func(struct{}) (struct{}, error) {
		k.Fresh()
		return struct{}{}, nil
	})
}
