package middleware

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
)

// A call can reach a queue or topic that another project shares with it. Call.Project is then still the caller's, which pays for the
// request, and Call.Queue.Project is the owner's.

// Shared reports whether the call's queue belongs to another project.
func (c *Call) Shared() bool { return c.Queue.Project != "" && c.Queue.Project != c.Project.ID }

// AuthorizeShared is Authorize for a queue or topic of another project, given as a policy.ARN. It decides by the credential alone, so
// its result reveals nothing about that project.
func (c *Call) AuthorizeShared(arn string) error {
	c.sharedARN = arn
	switch caller := c.Caller(); {
	case !c.QueueScoped, caller.CanOn(c.Route.Needs, c.Project.ID, arn):
		return nil
	case caller.CanOn(tenancy.Observe, c.Project.ID, arn):
		return &errcode.Error{Code: errcode.AccessDenied}
	}
	return &errcode.Error{Code: errcode.QueueNotFound}
}

// SharedRequest describes the call to the policy of another project.
func (c *Call) SharedRequest(action policy.Action) policy.Request {
	r := c.requestWith(c.gate.deps.Accounts.Of(c.Project.ID), c.Caller().Grants[c.Project.ID].Queues[c.sharedARN], action)
	r.From = c.Project.ID
	return r
}

// EnterShared sets c.Queue to the result of Broker.FindShared, if its project accepts the caller's kind of credential.
func (c *Call) EnterShared(ref domain.QueueRef) error {
	owner, err := c.gate.deps.Tenants.Project(ref.Project)
	if err != nil {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	if err := checkBound(owner, c.Caller(), c.Signed); err != nil {
		return err
	}
	if c.Route.Class == Sends { // the messages take the owner's memory
		if err := c.gate.admitSend(c, ref.Project); err != nil {
			return err
		}
	}
	c.Queue, c.Info.owner = ref, ref.Project
	c.Request = c.Request.WithContext(domain.WithCaller(c.Context(), domain.Caller{Actor: c.gate.accountActor(c.Project.ID)}))
	return nil
}

// enforceShared is enforce for the call's shared queue. A caller without a grant must not learn that the queue exists.
func (c *Call) enforceShared(action policy.Action, describe func(*policy.Request)) error {
	r := c.SharedRequest(action)
	if describe != nil {
		describe(&r)
	}
	for _, wanted := range []policy.Freshness{policy.Notified, policy.Confirmed} {
		if p, err := c.gate.deps.Broker.Policy(c.Context(), c.Queue, wanted); err != nil || p.Evaluate(&r).Allowed {
			return err
		}
	}
	return &errcode.Error{Code: errcode.QueueNotFound}
}

// accountActor is all that other projects learn about the callers of a project.
func (g *Gate) accountActor(project tenancy.ProjectID) audit.Actor {
	return audit.Actor{Issuer: "account", Subject: g.deps.Accounts.Of(project)}
}

// sharedRecordTimeout limits how long the trails of other projects delay a response. Their records are then written in the background.
const sharedRecordTimeout = 2 * time.Second

// writeSharedRecords copies the changes of grants and subscriptions to the trails of the other projects. Any project can name another
// in a grant, so records beyond a limit are only counted.
func (g *Gate) writeSharedRecords(c *Call, r audit.Record) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), sharedRecordTimeout)
	defer cancel()
	r.Actor, r.Source = g.accountActor(c.Project.ID), ""
	for trail, object := range audit.NotesOf(ctx).Shared() {
		r.Object = object
		switch p, err := g.deps.Tenants.Project(trail); {
		case err != nil || p.Frozen || trail == c.Project.ID:
		case g.limiters.sharedFrom.Allow(c.Project.ID, trail, r.Time) && g.limiters.sharedInto.Allow("", trail, r.Time):
			_ = g.deps.Audit.Write(ctx, trail, r) // another project's trail must not fail the call
		default:
			g.deps.Audit.Note(trail, audit.Use, audit.Count{Action: r.Action, Actor: r.Actor})
		}
	}
}
