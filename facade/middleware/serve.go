package middleware

import (
	"cmp"
	"context"
	"net/http"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Handler returns the handler of a route. The checks run in a fixed order: project ID, caller, membership, permission, queue ID,
// group ID, query, body, access policy.
func (g *Gate) Handler(rt Route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.Serve(w, r, rt, g.run) })
}

// Serve creates a call, passes it to run, and writes the error if there is one. A protocol that finds its operation in the body uses
// Serve directly. Its run must call CheckAuthFailures, authenticate, complete the route, and call AuthorizeOwnProject and Execute.
func (g *Gate) Serve(w http.ResponseWriter, r *http.Request, rt Route, run func(*Call) error) {
	info := InfoOf(r.Context())
	info.route, info.Action = rt.Pattern, rt.Action
	info.Inspects = rt.Needs == tenancy.Inspect
	info.CountUse = rt.Class == Sends || rt.Class == Polls || rt.Class == Acks
	if rt.Protocol != nil {
		info.protocol = rt.Protocol
	}
	c := &Call{Route: rt, Writer: w, Request: r, Info: info, gate: g}
	if r.ContentLength != 0 {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		c.Request, c.cancel = r.WithContext(ctx), cancel
	}
	err := func() error {
		defer func() { _ = g.endUpload(c) }() // a call that is still pending has failed already
		return run(c)
	}()
	if err != nil && c.checkPending && !info.authenticated {
		err = cmp.Or(g.CheckAuthFailures(c, Credential{}), err)
	}
	if info.rateLimited {
		g.delayRejection(c)
	}
	if err != nil {
		reject(c, r, err)
	}
}

func (g *Gate) run(c *Call) error {
	rt := c.Route
	if err := c.checkEncoding(); err != nil {
		return err
	}
	if rt.Login {
		c.DeferAuthFailures()
	} else if !rt.Public {
		if err := g.CheckAuthFailures(c, credentialOf(c.Request)); err != nil {
			return err
		}
	}
	if rt.Needs != 0 || rt.CallerOnly {
		if err := g.authorize(c); err != nil {
			return err
		}
	}
	if err := c.parseURL(); err != nil {
		return err
	}
	return g.Execute(c)
}

// Execute admits an authorized call and runs its handler.
func (g *Gate) Execute(c *Call) error {
	rt := c.Route
	c.Info.sends = rt.Class == Sends
	if err := c.checkQueueScope(); err != nil {
		return err
	}
	if err := g.checkQuota(c); err != nil {
		return err
	}
	if rt.Stores && rt.Class != Sends { // a send checks when it stores, so that a retry can succeed
		if err := g.CheckRoom(c); err != nil {
			return err
		}
	}
	// A request takes its project's memory and a slot only after its body has arrived, so slow clients hold neither.
	if err := g.awaitMemory(c); err != nil {
		return err
	}
	if err := g.ReadBody(c); err != nil {
		return err
	}
	if err := g.checkFrozen(c); err != nil {
		return err
	}
	release, err := g.admitMemory(c)
	if err != nil {
		return err
	}
	defer release()
	if !rt.Login { // a login is pending until TakeSlot
		if err := g.endUpload(c); err != nil {
			return err
		}
	}
	if rt.Class == Sends {
		if err := g.admitSend(c, c.Project.ID); err != nil {
			return err
		}
	}
	if !rt.Public {
		holder := c.Project.ID
		if rt.Needs == tenancy.Operate {
			holder = tenancy.Control // separate from callers without a project
		}
		pool, err := g.enterPool(c, holder)
		if err != nil {
			return err
		}
		held := &slot{holder: holder, pool: pool}
		defer held.leave()
		if rt.Class == Sends { // first sends to many queues must not take the slots of the others
			c.Request = c.Request.WithContext(domain.OnStreamWait(c.Context(), func() { held.moveTo(g.waiting, g.deps.Now()) }))
		}
	}
	project, source := c.Project.ID, c.Info.source
	switch rt.Class {
	case Polls:
		if !g.limiters.polls.of(project).Enter(source) {
			return errcode.Errorf(errcode.TooManyRequests, "too many concurrent long polls from this address (limits.polls_per_source); retry later")
		}
		defer g.limiters.polls.of(project).Leave(source)
	case Streams:
		if !g.limiters.streams.of(project).Enter(source) {
			return errcode.Errorf(errcode.TooManyRequests, "too many event streams from this address (limits.streams_per_source); close one and retry")
		}
		defer g.limiters.streams.of(project).Leave(source)
	}
	releaseContent, err := g.admitContent(c)
	if err != nil {
		return err
	}
	defer releaseContent()
	if c.Queue.Queue != "" && !rt.Public {
		if err := c.EnforceRoute(c.Queue.Queue); err != nil {
			return err
		}
	}
	if rt.Class == Polls || rt.Class == Acks {
		c.addCallerToContext()
	}
	if rt.Class == Polls || rt.Class == Streams {
		return rt.Handler(c) // the handler sets its own timeout
	}
	cancel, err := c.SetTimeout(cmp.Or(rt.Timeout, opTimeout))
	if err != nil {
		return err
	}
	defer cancel()
	if rt.audited() {
		return g.runAudited(c)
	}
	return rt.Handler(c)
}

// retryWhenFull is the Retry-After, in seconds, while the disks or the storage quota are full.
const retryWhenFull = "5"

// CheckRoom rejects a request that stores data while the disks are full.
func (g *Gate) CheckRoom(c *Call) error {
	if err := g.config.CheckDisks(); err != nil {
		c.Writer.Header().Set("Retry-After", retryWhenFull)
		return &errcode.Error{Code: errcode.Unavailable, Message: "the service's disks are nearly full; writes are rejected until space is freed", Err: err}
	}
	return nil
}

// enterPool takes a slot in the pool of the call's class. The caller must leave the pool for the same holder.
func (g *Gate) enterPool(c *Call, holder tenancy.ProjectID) (*pool, error) {
	pool := g.pools[c.Route.Class]
	if err := pool.enter(holder, g.deps.Now()); err != nil {
		c.retryAfter(pool.wait())
		return nil, err
	}
	return pool, nil
}

// TakeSlot takes a concurrency slot for a login route, which holds none until its handler has verified the credential.
func (g *Gate) TakeSlot(c *Call, project tenancy.ProjectID) (release func(), err error) {
	if err := g.endUpload(c); err != nil {
		return nil, err
	}
	pool, err := g.enterPool(c, project)
	if err != nil {
		return nil, err
	}
	return func() { pool.leave(project) }, nil
}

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
