package gate

import (
	"context"

	"dms/tenancy"
)

// AdmitLink admits a call whose only credential is a sealed link that the service has issued for a project. The handler must have
// verified the link. caller names its holder in the log and the audit trail, and has no permissions.
func (g *Gate) AdmitLink(c *Call, caller tenancy.Identity, id tenancy.ProjectID) (err error) {
	ctx, cancel := context.WithTimeout(c.Context(), authTimeout)
	defer cancel()
	g.SetCaller(c, caller)
	c.Info.project, c.Info.member = id, true
	if err := g.checkRate(c, id); err != nil {
		return err
	}
	c.Project, err = g.admit(ctx, caller, id, "")
	c.Info.member = err == nil
	return err
}

// RunAudited continues a call that is not audited, once its handler knows that it changes something.
func (g *Gate) RunAudited(c *Call, change func(*Call) error) error {
	c.Route.Handler = change
	return g.runAudited(c)
}
