package middleware

import (
	"context"
	"errors"

	"dms/facade/apierror"
	"dms/tenancy"
	"dms/tenancy/base/errcode"

	"github.com/go-chi/chi/v5"
)

// authorize authenticates the caller and checks the route's requirements. Only the log says what was wrong with a credential.
func (g *Gate) authorize(c *Call) error {
	ctx, cancel := context.WithTimeout(c.Context(), authTimeout)
	defer cancel()
	switch {
	case c.Route.CallerOnly:
		return g.identify(ctx, c)
	case c.Route.Needs == tenancy.Operate:
		return g.authorizeOperator(ctx, c)
	}
	return g.authorizeProject(ctx, c)
}

// authorizeProject authenticates the caller, and authorizes the call in the project of the URL.
func (g *Gate) authorizeProject(ctx context.Context, c *Call) error {
	id, err := tenancy.ParseProjectID(chi.URLParam(c.Request, "project"))
	if err != nil {
		return errcode.Wrap(errcode.BadProjectID, err)
	}
	c.Info.project = id
	caller, err := g.authenticate(ctx, c)
	if err != nil {
		return err
	}
	g.SetCaller(c, caller)
	if !caller.Member(id) {
		return errcode.Wrap(errcode.ProjectMismatch, errors.New("the caller is not a member of the project"))
	}
	if claimed := c.Request.Header.Get("X-Project-Id"); claimed != "" && claimed != string(id) {
		return errcode.Wrap(errcode.ProjectMismatch, errors.New("X-Project-Id does not match the project in the URL"))
	}
	return g.authorizeMember(ctx, c, caller, id)
}

// AuthorizeOwnProject authorizes an authenticated call whose project is the only one of its credential.
func (g *Gate) AuthorizeOwnProject(c *Call) error {
	ctx, cancel := context.WithTimeout(c.Context(), authTimeout)
	defer cancel()
	caller := c.Caller()
	id, only := OnlyProject(caller)
	if !only {
		return &errcode.Error{Code: errcode.AccessDenied}
	}
	return g.authorizeMember(ctx, c, caller, id)
}

// authorizeMember applies the project's rate limit, checks the route's permission, and loads the project.
func (g *Gate) authorizeMember(ctx context.Context, c *Call, caller tenancy.Identity, id tenancy.ProjectID) (err error) {
	c.Info.project, c.Info.member = id, true
	if err := g.checkRate(c, id); err != nil {
		return err
	}
	if !c.Route.AnyMember && !caller.Can(c.Route.Needs, id) {
		// Call.Authorize checks the permissions of a queue-scoped caller once the queue is known.
		if c.QueueScoped = caller.Limited(id); !c.QueueScoped {
			return &errcode.Error{Code: errcode.AccessDenied}
		}
	}
	if c.Project, err = g.admit(ctx, caller, id, caller.Grants[id].Name); err != nil {
		c.Info.member = false // the project has no audit trail
		return err
	}
	return checkBound(c.Project, caller, c.Signed)
}

// AdmitLogin loads the project for which a login route issues a credential, and checks that it accepts the caller's credential.
func (g *Gate) AdmitLogin(c *Call, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	c.Info.project = id
	p, err := g.admit(c.Context(), c.Caller(), id, name)
	if err != nil {
		return p, err
	}
	c.Info.member = true
	// An unbound token is not upgraded with this connection's certificate, because a thief of the token also has a certificate.
	return p, checkBound(p, c.Caller(), false)
}

// authorizeOperator authorizes a route that acts on the whole service. All operators share one rate limit.
func (g *Gate) authorizeOperator(ctx context.Context, c *Call) error {
	caller, err := g.authenticate(ctx, c)
	if err != nil {
		return err
	}
	g.SetCaller(c, caller)
	if err := g.mayOperate(caller, c.Signed); err != nil {
		return err
	}
	return g.checkRate(c, tenancy.Control)
}

// mayOperate requires an operator in a project that accepts this kind of credential, so that binding also protects the service.
func (g *Gate) mayOperate(caller tenancy.Identity, signed bool) error {
	var rejected error = &errcode.Error{Code: errcode.AccessDenied}
	for id := range caller.Grants {
		if !caller.Can(tenancy.Operate, id) {
			continue
		}
		p, err := g.deps.Tenants.Project(id)
		if err != nil && !errors.Is(err, tenancy.ErrNoProject) {
			return apierror.Unavailable(err)
		}
		err = checkBound(p, caller, signed)
		if err == nil {
			return nil
		}
		rejected = err
	}
	return rejected
}

// identify authenticates the caller of a route without a project. If the caller has only one project, the request counts toward
// that project's rate limit, and a change is recorded in its audit trail.
func (g *Gate) identify(ctx context.Context, c *Call) error {
	caller, err := g.authenticate(ctx, c)
	if err != nil {
		return err
	}
	g.SetCaller(c, caller)
	id, only := OnlyProject(caller)
	if only {
		if err := g.checkRate(c, id); err != nil {
			return err
		}
	}
	if only && c.Route.audited() {
		p, err := g.admit(ctx, caller, id, caller.Grants[id].Name)
		if err != nil && !errors.Is(err, tenancy.ErrNoProject) {
			return err
		}
		if err == nil {
			c.Project, c.Info.project, c.Info.member = p, id, true
		}
	}
	return nil
}

// admit loads the project, and provisions it on first use if the caller may do that. A missing project looks like a foreign one.
func (g *Gate) admit(ctx context.Context, caller tenancy.Identity, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	p, err := g.deps.Projects.Admit(tenancy.NewContext(ctx, caller), id, name)
	switch {
	case err == nil:
		return p, nil
	case errors.Is(err, tenancy.ErrNoProject):
		return tenancy.Project{}, errcode.Wrap(errcode.ProjectMismatch, err)
	}
	return tenancy.Project{}, apierror.Unavailable(err)
}

// OnlyProject returns the project of a caller that has permissions in exactly one.
func OnlyProject(caller tenancy.Identity) (tenancy.ProjectID, bool) {
	for id := range caller.Grants {
		return id, len(caller.Grants) == 1
	}
	return "", false
}

// retryWhenFrozen is the Retry-After, in seconds, while a project is frozen.
const retryWhenFrozen = "5"

var errFrozen = errcode.Wrap(errcode.ProjectFrozen, tenancy.ErrFrozen)

// checkFrozen rejects a call that acts in a frozen project. Signing in and out still works, so that users can learn the state.
func (g *Gate) checkFrozen(c *Call) error {
	if c.Project.ID == "" || c.Route.WhileFrozen || c.Route.CallerOnly {
		return nil
	}
	p := c.Project
	if current, err := g.deps.Tenants.Project(p.ID); err == nil { // the body may have taken long to arrive
		p = current
	}
	if p.Frozen {
		return errFrozen
	}
	return nil
}
