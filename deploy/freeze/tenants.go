package freeze

import (
	"cmp"
	"context"
	"slices"

	"dms/tenancy"
	"dms/tenancy/registry"
	"dms/tenancy/storage/noderpc"
)

// Tenants is the registry as operators see it. It includes the incomplete copies of moves, so that they can be found and deleted.
type Tenants struct {
	*registry.Registry
	Nodes *noderpc.Endpoint
}

// Create creates a project, and has all nodes read it, so that they list it when the call returns.
func (t Tenants) Create(ctx context.Context, p tenancy.Project) error {
	err := t.Registry.Create(ctx, p)
	if err == nil {
		_, _ = progressTopic.Call(ctx, t.Nodes, p.ID)
	}
	return err
}

// Change changes a project, and has all nodes read it, so that a raised limit applies when the call returns. A node that does not
// respond reads it within seconds.
func (t Tenants) Change(ctx context.Context, id tenancy.ProjectID, f func(tenancy.Project) (tenancy.Project, error)) (tenancy.Project, error) {
	p, err := t.Registry.Change(ctx, id, f)
	if err == nil {
		_, _ = progressTopic.Call(ctx, t.Nodes, id)
	}
	return p, err
}

// All returns the projects, sorted by ID.
func (t Tenants) All() []tenancy.Project {
	all := append(t.incomplete(), t.Registry.All()...)
	slices.SortFunc(all, func(a, b tenancy.Project) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(all, func(a, b tenancy.Project) bool { return a.ID == b.ID }) // a copy may just have been completed
}

// Project returns one of All.
func (t Tenants) Project(id tenancy.ProjectID) (tenancy.Project, error) {
	p, err := t.Registry.Project(id)
	if err != nil && t.Status(id).Move == tenancy.MoveIncoming {
		for _, p := range t.incomplete() {
			if p.ID == id {
				return p, nil
			}
		}
	}
	return p, err
}

func (t Tenants) incomplete() []tenancy.Project {
	return slices.DeleteFunc(t.Known(), func(p tenancy.Project) bool { return p.Move != tenancy.MoveIncoming || !t.Status(p.ID).Restoring })
}
