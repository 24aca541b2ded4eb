package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/storage/noderpc"
)

var (
	// totalTopic asks how many bytes of a project a node stores. That suffices while every node has a replica of every stream.
	totalTopic = noderpc.Topic[tenancy.ProjectID, int64]{Name: "held"}
	// streamsTopic asks the same for each stream.
	streamsTopic = noderpc.Topic[tenancy.ProjectID, map[string]int64]{Name: "held.streams"}
)

// Serve reports project usage to other nodes on both topics, as the member count can change. Call a non-nil stop even after an error.
func (u *Usage) Serve() (stop func(), err error) {
	stopTotal, err := totalTopic.Serve(u.Nodes, u.heldSoFar)
	if err != nil {
		return nil, err
	}
	stopStreams, err := streamsTopic.Serve(u.Nodes, u.heldByStream)
	if err != nil {
		return stopTotal, err
	}
	return func() { stopStreams(); stopTotal() }, nil
}

// ProjectBytes returns how much of its quota a project uses in the cluster.
func (u *Usage) ProjectBytes(ctx context.Context, project tenancy.ProjectID) (int64, error) {
	if u.Nodes.Count() == 1 {
		return u.heldSoFar(project)
	}
	return u.MaxUsage(ctx, project)
}

// MaxUsage returns a project's size by its most complete replicas. Every message is on two nodes, so one member may fail to respond.
func (u *Usage) MaxUsage(ctx context.Context, project tenancy.ProjectID) (int64, error) {
	if u.Nodes.Count() > config.Replicas {
		return u.sumStreams(ctx, project)
	}
	all, err := askUsage(ctx, u.Nodes, totalTopic, project)
	return slices.Max(append(all, 0)), err
}

func (u *Usage) sumStreams(ctx context.Context, project tenancy.ProjectID) (total int64, err error) {
	all, err := askUsage(ctx, u.Nodes, streamsTopic, project)
	largest := make(map[string]int64)
	for _, one := range all {
		keepLargest(largest, one)
	}
	for _, size := range largest {
		total += size
	}
	return total, err
}

func askUsage[A any](ctx context.Context, nodes *noderpc.Endpoint, topic noderpc.Topic[tenancy.ProjectID, A], project tenancy.ProjectID) ([]A, error) {
	r, err := topic.CallAllBut(ctx, nodes, 1, project)
	if err == nil && (len(r.Missing) > 1 || r.Responded() == 0) {
		err = fmt.Errorf("only %d of %d nodes reported their storage usage", r.Responded(), r.Members)
	}
	return r.All, err
}

// heldSoFar is Held without engine.ErrBehind: other replicas have the messages that this one lacks.
func (u *Usage) heldSoFar(project tenancy.ProjectID) (int64, error) {
	used, err := u.Held(project)
	if errors.Is(err, engine.ErrBehind) {
		return used, nil
	}
	return used, err
}

// Held returns how much of a project's quota is used on this node. With engine.ErrBehind the result is a lower bound.
func (u *Usage) Held(project tenancy.ProjectID) (limit int64, err error) {
	account, err := u.Accounts.ID(project)
	if err != nil {
		return 0, err
	}
	for _, m := range u.Servers.Servers() {
		held, failed := m.Held(account, schema.CountsTowardsQuota)
		if failed != nil && !errors.Is(failed, engine.ErrBehind) {
			return 0, failed
		}
		limit, err = max(limit, held), cmp.Or(err, failed)
	}
	return limit, err
}

func (u *Usage) heldByStream(project tenancy.ProjectID) (map[string]int64, error) {
	account, err := u.Accounts.ID(project)
	if err != nil {
		return nil, err
	}
	all := make(map[string]int64)
	for _, m := range u.Servers.Servers() {
		held, err := m.HeldByStream(account, schema.CountsTowardsQuota)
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
