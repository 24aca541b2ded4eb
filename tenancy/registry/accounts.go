package registry

import (
	"context"
	"fmt"
	"slices"

	"dms/tenancy"
)

// OfAccount returns the project with an AWS account number from the local mirror, or "" if none has it or two have ever had it.
func (r *Registry) OfAccount(account string) tenancy.ProjectID {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if ids := r.accounts[account]; len(ids) == 1 && r.mirror[ids[0]].rec != nil {
		return ids[0]
	}
	return ""
}

// checkAccountFree keeps a caller that can choose its project's ID from taking the account number of another project.
func (r *Registry) checkAccountFree(ctx context.Context, id tenancy.ProjectID) error {
	if r.opts.AccountOf == nil {
		return nil
	}
	if err := r.scan(ctx); err != nil {
		return err
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	if ids := r.accounts[r.opts.AccountOf(id)]; len(ids) > 0 && !slices.Contains(ids, id) {
		return fmt.Errorf("%w: its account number is that of project %s", tenancy.ErrNoProject, ids[0])
	}
	return nil
}
