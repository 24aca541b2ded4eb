package deploy

import (
	"context"

	"dms/tenancy"
	"dms/tenancy/registry"
)

// admission implements facade.Projects. It decides which callers can provision a project.
type admission struct {
	projects        *registry.Registry
	isConfiguredKey func(id string) bool
}

// Admit loads the project for the caller in the context.
func (a admission) Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	if caller, _ := tenancy.FromContext(ctx); a.endsWithProject(caller) {
		return a.projects.AdmitExisting(ctx, id)
	}
	return a.projects.Admit(ctx, id, name)
}

// endsWithProject reports whether deleting a project ends the caller's credential. A node can accept such a credential just before
// it learns of the deletion, and must not create the project again.
func (a admission) endsWithProject(caller tenancy.Identity) bool {
	isLink := len(caller.Grants) == 0 && len(caller.Offers) == 0
	return isLink || caller.Session != nil || caller.KeyID != "" && !a.isConfiguredKey(caller.KeyID)
}
