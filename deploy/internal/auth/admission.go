package auth

import (
	"context"

	"dms/tenancy"
	"dms/tenancy/registry"
)

// Admission implements facade.Projects. It decides which callers can provision a project.
type Admission struct {
	Projects        *registry.Registry
	IsConfiguredKey func(id string) bool
}

// Admit loads the project for the caller in the context.
func (a Admission) Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	if caller, _ := tenancy.FromContext(ctx); a.endsWithProject(caller) {
		return a.Projects.AdmitExisting(ctx, id)
	}
	return a.Projects.Admit(ctx, id, name)
}

// endsWithProject reports whether deleting a project ends the caller's credential. A node can accept such a credential just before
// it learns of the deletion, and must not create the project again.
func (a Admission) endsWithProject(caller tenancy.Identity) bool {
	isLink := len(caller.Grants) == 0 && len(caller.Offers) == 0
	return isLink || caller.Session != nil || caller.KeyID != "" && !a.IsConfiguredKey(caller.KeyID)
}
