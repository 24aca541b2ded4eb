package accounts

import (
	"context"
	"fmt"

	"dms/tenancy"
)

// Disconnect closes this node's connections to a project's account. Their users discard what they have cached and reconnect.
func (a *Accounts) Disconnect(id tenancy.ProjectID) { a.closeAll(id) }

// StreamReplicated returns nil if at least the given number of replicas of a stream have reached the sequence.
func (a *Accounts) StreamReplicated(ctx context.Context, id tenancy.ProjectID, stream string, last uint64, least int) error {
	k, err := a.derive(id)
	if err != nil {
		return err
	}
	all, _, err := a.replicas(ctx, k.public)
	if err != nil {
		return err
	}
	n := 0
	for _, r := range all {
		if r.Name == stream && r.State.Last >= last {
			n++
		}
	}
	if n < least {
		return fmt.Errorf("%w: stream %s has %d complete replicas", ErrUnavailable, stream, n)
	}
	return nil
}
