package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"dms/deploy/engine"
	"dms/deploy/internal/noderpc"
	"dms/mapping"
	"dms/mapping/control"
	"dms/tenancy"
)

const (
	// usageTopic asks nodes how much of its quota a project uses.
	usageTopic = "held"
	// streamsTopic asks the same for each stream. Nodes need that if not each of them has a replica.
	streamsTopic = "held.streams"
)

// quotaUsage returns how much of a project's quota is used on this node. With engine.ErrBehind
// there will be more. Members in the same process store the same, so the largest number counts.
func (n *Node) quotaUsage() func(tenancy.ProjectID) (int64, error) {
	return func(project tenancy.ProjectID) (most int64, err error) {
		account, err := n.tenants.accounts.ID(project)
		if err != nil {
			return 0, err
		}
		for _, m := range n.storage.Members() {
			held, failed := m.Held(account, mapping.OfQuota)
			if failed != nil && !errors.Is(failed, engine.ErrBehind) {
				return 0, failed
			}
			most, err = max(most, held), cmp.Or(err, failed)
		}
		return most, err
	}
}

// projectBytes returns how much of its quota a project uses in the cluster.
func (n *Node) projectBytes(ctx context.Context, project tenancy.ProjectID) (int64, error) {
	if n.apiNodes > 1 {
		return mostUsed(n.control, n.apiNodes)(ctx, project)
	}
	used, err := n.quotaUsage()(project)
	if errors.Is(err, engine.ErrBehind) {
		return used, nil // the other members are current
	}
	return used, err
}

// tellQuotaUsage answers such questions of other nodes.
func (n *Node) tellQuotaUsage(context.Context) (stop, error) {
	usage := n.quotaUsage()
	if n.apiNodes > replicas {
		return answerNodes(n, streamsTopic, n.heldByStream)
	}
	return answerNodes(n, usageTopic, func(_ context.Context, project tenancy.ProjectID) (int64, error) {
		most, err := usage(project)
		if errors.Is(err, engine.ErrBehind) {
			return most, nil // others have what it lacks
		}
		return most, err
	})
}

// heldByStream returns how much the project stores on this node, by stream.
func (n *Node) heldByStream(_ context.Context, project tenancy.ProjectID) (map[string]int64, error) {
	account, err := n.tenants.accounts.ID(project)
	if err != nil {
		return nil, err
	}
	all := make(map[string]int64)
	for _, m := range n.storage.Members() {
		held, err := m.HeldByStream(account, mapping.OfQuota)
		if err != nil && !errors.Is(err, engine.ErrBehind) {
			return nil, err
		}
		keepLargest(all, held)
	}
	return all, nil
}

func keepLargest(all, more map[string]int64) {
	for stream, bytes := range more {
		all[stream] = max(all[stream], bytes)
	}
}

// mostUsed asks the nodes how much a project stores, and returns the largest answer. What is stored
// is on a majority of the nodes. So any majority has a node that knows of it, and nobody has to
// wait for a node that is down.
func mostUsed(store *control.Store, nodes int) func(context.Context, tenancy.ProjectID) (int64, error) {
	if nodes > replicas {
		return mostUsedByStream(store, nodes)
	}
	return func(ctx context.Context, project tenancy.ProjectID) (most int64, err error) {
		enough := nodes/2 + 1
		all, err := noderpc.Ask[int64](ctx, store, enough, usageTopic, project)
		if err == nil && len(all) < enough {
			err = fmt.Errorf("only %d of %d nodes reported their storage usage", len(all), nodes)
		}
		for _, one := range all {
			most = max(most, one)
		}
		return most, err
	}
}

// mostUsedByStream is mostUsed for nodes of which some have no replica of a stream. All but one must
// answer: two of the three replicas have what is stored.
func mostUsedByStream(store *control.Store, nodes int) func(context.Context, tenancy.ProjectID) (int64, error) {
	return func(ctx context.Context, project tenancy.ProjectID) (most int64, err error) {
		all, err := noderpc.Ask[map[string]int64](ctx, store, nodes-1, streamsTopic, project)
		if err == nil && len(all) < nodes-1 {
			err = fmt.Errorf("only %d of %d nodes reported their storage usage", len(all), nodes)
		}
		held := make(map[string]int64)
		for _, one := range all {
			keepLargest(held, one)
		}
		for _, bytes := range held {
			most += bytes
		}
		return most, err
	}
}
