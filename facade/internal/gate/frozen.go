package gate

import (
	"dms/mapping/dms"
	"dms/tenancy"
)

// retryWhenFrozen is the Retry-After, in seconds, while a project is frozen.
const retryWhenFrozen = "5"

var errFrozen = dms.Wrap(dms.ProjectFrozen, tenancy.ErrFrozen)

// checkFrozen rejects a call that acts in a frozen project. Signing in and out still works, so that users can learn the state.
func (g *Gate) checkFrozen(c *Call) error {
	if c.Project.ID == "" || c.Route.WhileFrozen || c.Route.CallerOnly {
		return nil
	}
	p := c.Project
	if g.o.Tenants != nil { // the body may have taken long to arrive
		if current, err := g.o.Tenants.Project(p.ID); err == nil {
			p = current
		}
	}
	if p.Frozen {
		return errFrozen
	}
	return nil
}
