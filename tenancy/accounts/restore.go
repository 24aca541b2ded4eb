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

// Replicated returns nil if each stream of a project has that many replicas with the same messages. The project must be
// idle. JetStream itself reports a replica as current before it begins to copy a restored stream.
func (a *Accounts) Replicated(ctx context.Context, id tenancy.ProjectID, least int) error {
	k, err := a.derive(id)
	if err != nil {
		return err
	}
	all, _, err := a.replicas(ctx, k.public)
	if err != nil {
		return err
	}
	first, same := make(map[string]replica), make(map[string]int)
	for _, r := range all {
		if _, seen := first[r.Name]; !seen {
			first[r.Name] = r
		}
		if first[r.Name] == r {
			same[r.Name]++
		}
	}
	for name, n := range same {
		if n < least {
			return fmt.Errorf("%w: stream %s has %d complete replicas", ErrUnavailable, name, n)
		}
	}
	return nil
}
