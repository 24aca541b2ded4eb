package facade

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"dms/facade/strictjson"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/accesskey"

	"github.com/go-chi/chi/v5"
)

// findCaller authenticates the caller and checks what the route demands of them. An answer
// never says what exactly was wrong with a credential; the log does.
func (a *API) findCaller(c *call) error {
	ctx, cancel := context.WithTimeout(c.ctx(), authTimeout)
	defer cancel()
	switch {
	case c.route.caller:
		return a.identify(ctx, c)
	case c.route.needs == tenancy.Operate:
		return a.authoriseOperator(ctx, c)
	}
	return a.authorise(ctx, c)
}

// authorise checks that the caller may do what the route does in the project of the URL, and
// prepares the project at its first use.
func (a *API) authorise(ctx context.Context, c *call) error {
	id, err := tenancy.ParseProjectID(chi.URLParam(c.r, "project"))
	if err != nil {
		return dms.Wrap(dms.BadProjectID, err)
	}
	eventOf(c.ctx()).project = id
	caller, err := a.authenticate(ctx, c)
	if err != nil {
		return err
	}
	c.noteCaller(caller)
	if !caller.Member(id) {
		return dms.Wrap(dms.ProjectMismatch, errors.New("the caller is not a member of the project"))
	}
	if claimed := c.r.Header.Get("X-Project-Id"); claimed != "" && claimed != string(id) {
		return dms.Wrap(dms.ProjectMismatch, errors.New("X-Project-Id does not match the project in the URL"))
	}
	ev := eventOf(c.ctx())
	ev.member = true
	if err := a.checkRate(c, id); err != nil {
		return err
	}
	if !caller.Can(c.route.needs, id) {
		// The caller may have permissions on single queues. These are checked when the queue has
		// been read from the URL.
		if c.limited = caller.Limited(id); !c.limited {
			return &dms.Error{Code: dms.AccessDenied}
		}
	}
	c.project, err = a.admit(ctx, id, caller.Grants[id].Name)
	if err != nil {
		ev.member = false // the project has no audit trail
		return err
	}
	if err := checkBound(c.project, caller, c.signed); err != nil {
		return err
	}
	return nil
}

// authoriseOperator is authorise for routes that act on the whole service. All operators
// together share one rate limit.
func (a *API) authoriseOperator(ctx context.Context, c *call) error {
	if a.o.Tenants == nil {
		return &dms.Error{Code: dms.NoSuchRoute}
	}
	caller, err := a.authenticate(ctx, c)
	if err != nil {
		return err
	}
	c.noteCaller(caller)
	if err := a.mayOperate(caller, c.signed); err != nil {
		return err
	}
	return a.checkRate(c, tenancy.Control)
}

// mayOperate checks that the caller is an operator in a project that admits this kind of
// credential. A project may refuse tokens that a thief could use; such a token must not operate
// the whole service either.
func (a *API) mayOperate(caller tenancy.Identity, signed bool) error {
	var refused error = &dms.Error{Code: dms.AccessDenied}
	for id := range caller.Grants {
		if !caller.Can(tenancy.Operate, id) {
			continue
		}
		p, err := a.o.Tenants.Project(id)
		if err != nil && !errors.Is(err, tenancy.ErrNoProject) {
			return unavailable(err)
		}
		err = checkBound(p, caller, signed)
		if err == nil {
			return nil
		}
		refused = err
	}
	return refused
}

// identify authenticates the caller of a route without a project. If the caller has only one
// project, the request counts for the rate limit of that project, and a change is recorded in
// its audit trail.
func (a *API) identify(ctx context.Context, c *call) error {
	caller, err := a.authenticate(ctx, c)
	if err != nil {
		return err
	}
	c.noteCaller(caller)
	id, only := onlyProject(caller)
	if only {
		if err := a.checkRate(c, id); err != nil {
			return err
		}
	}
	if only && c.route.changes() {
		p, err := a.admit(ctx, id, caller.Grants[id].Name)
		if err != nil && !errors.Is(err, tenancy.ErrNoProject) {
			return err
		}
		if err == nil {
			ev := eventOf(c.ctx())
			c.project, ev.project, ev.member = p, id, true
		}
	}
	return nil
}

// noteCaller keeps who the caller is, for the log, the audit trail and the handler.
func (c *call) noteCaller(caller tenancy.Identity) {
	ev := eventOf(c.ctx())
	ev.caller, ev.known = caller, true
	c.r = c.r.WithContext(tenancy.NewContext(c.ctx(), caller))
}

// onlyProject is the project of a caller who has rights in just one.
func onlyProject(caller tenancy.Identity) (tenancy.ProjectID, bool) {
	for id := range caller.Grants {
		return id, len(caller.Grants) == 1
	}
	return "", false
}

// caller returns who was authenticated, or an identity without any rights.
func (c *call) caller() tenancy.Identity {
	id, _ := tenancy.FromContext(c.ctx())
	return id
}

// queueID reads the id of a queue from the URL, the query or the body, and checks that the
// caller may use that queue. No other function of this package reads the id of a queue, so
// that the check is never forgotten.
//
// A caller may have permissions on single queues only. For a queue that the caller may not even
// see, the answer is that it does not exist.
func (c *call) queueID(text string) (dms.QueueID, error) {
	id, err := dms.ParseQueueID(text)
	if err != nil || !c.limited {
		return id, err
	}
	caller, project := c.caller(), c.project.ID
	switch {
	case caller.CanOn(c.route.needs, project, text):
		return id, nil
	case caller.CanOn(tenancy.Observe, project, text):
		return "", &dms.Error{Code: dms.AccessDenied}
	}
	return "", &dms.Error{Code: dms.QueueNotFound}
}

// parseQueueID reads the id of a queue from the body.
func (c *call) parseQueueID(r *strictjson.Reader, name string) (dms.QueueID, error) {
	text, err := r.Text(name)
	if err != nil {
		return "", err
	}
	return c.queueID(text)
}

// checkLimited refuses callers with permissions on single queues if the request is not about
// one queue.
func (c *call) checkLimited() error {
	if c.limited && c.queue.Queue == "" && !c.route.limited {
		return &dms.Error{Code: dms.AccessDenied}
	}
	return nil
}

// admit asks for the project; one that does not exist looks like a foreign one.
func (a *API) admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	p, err := a.o.Projects.Admit(ctx, id, name)
	switch {
	case err == nil:
		return p, nil
	case errors.Is(err, tenancy.ErrNoProject):
		return tenancy.Project{}, dms.Wrap(dms.ProjectMismatch, err)
	}
	return tenancy.Project{}, unavailable(err)
}

// authenticate checks the first credential that it finds, in this order: X-Auth-Token, a
// signature or a bearer token in Authorization, the cookie of the console.
func (a *API) authenticate(ctx context.Context, c *call) (tenancy.Identity, error) {
	h := c.r.Header
	if len(h.Values("X-Auth-Token")) > 1 || len(h.Values("Authorization")) > 1 {
		return tenancy.Identity{}, dms.Wrap(dms.TokenInvalid, errors.New("a credential header is given twice"))
	}
	if token := strings.TrimSpace(h.Get("X-Auth-Token")); token != "" {
		id, _, err := a.verifyToken(ctx, c.r, token)
		return id, err
	}
	scheme, rest, _ := strings.Cut(h.Get("Authorization"), " ")
	switch {
	case scheme == "SDK-HMAC-SHA256" || scheme == "V11-HMAC-SHA256":
		return a.verifySignature(c)
	case strings.EqualFold(scheme, "Bearer") && strings.TrimSpace(rest) != "":
		id, _, err := a.verifyToken(ctx, c.r, strings.TrimSpace(rest))
		return id, err
	case h.Get("Authorization") == "" && a.o.Console != nil:
		if id, found, err := a.verifySession(ctx, c); found {
			return id, err
		}
	}
	return tenancy.Identity{}, &dms.Error{Code: dms.TokenMissing}
}

// verifySession checks the cookie of the console. It returns false if there is none. Browsers
// also add the cookie to requests that other sites cause. These are refused here, even a GET,
// because receiving messages is a GET.
func (a *API) verifySession(ctx context.Context, c *call) (tenancy.Identity, bool, error) {
	r := c.r.WithContext(ctx)
	id, found, err := a.o.Console.Caller(r)
	if !found {
		return tenancy.Identity{}, false, nil
	}
	site := r.Header.Get("Sec-Fetch-Site")
	if foreign := a.crossOrigin.Check(r); foreign != nil || site != "" && site != "same-origin" && site != "none" {
		return tenancy.Identity{}, true, dms.Errorf(dms.AccessDenied, "a console session cannot be used in a cross-site request")
	}
	switch {
	case errors.Is(err, tenancy.ErrExpired):
		return tenancy.Identity{}, true, &dms.Error{Code: dms.TokenExpired, Message: "the session has ended: sign in again", Err: err}
	case err == nil:
		err = a.checkHolder(r, id)
	}
	if err != nil {
		return tenancy.Identity{}, true, tokenError(err)
	}
	c.cookie = true
	a.o.Console.UsedBy(r)
	return id, true, nil
}

func (a *API) verifyToken(ctx context.Context, r *http.Request, token string) (id tenancy.Identity, expires time.Time, err error) {
	id, expires, err = a.o.Tokens.VerifyToken(ctx, token)
	if err == nil {
		err = a.checkHolder(r, id)
	}
	if err != nil {
		return tenancy.Identity{}, expires, tokenError(err)
	}
	return id, expires, nil
}

// tokenError gives the error of a verifier its code. If the error does not say that the token is
// bad, the verifier could not check it, and the caller should try again.
func tokenError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, tenancy.ErrExpired):
		return dms.Wrap(dms.TokenExpired, err)
	case errors.Is(err, tenancy.ErrUnauthenticated):
		return dms.Wrap(dms.TokenInvalid, err)
	}
	return unavailable(err)
}

func (a *API) verifySignature(c *call) (tenancy.Identity, error) {
	if a.o.Signatures == nil {
		return tenancy.Identity{}, dms.Wrap(dms.SignatureBad, errors.New("signed requests are not supported on this endpoint"))
	}
	c.signed = true
	id, err := a.o.Signatures.VerifyRequest(c.r, a.hosts(c), func() ([]byte, error) {
		if err := a.readBodyFirst(c); err != nil {
			return nil, err
		}
		return c.body, c.checkBodySigned()
	})
	if off, ok := errors.AsType[*accesskey.DateError](err); ok {
		return tenancy.Identity{}, &dms.Error{Code: dms.SignatureBad, Message: off.Error(), Err: err}
	}
	switch {
	case err == nil:
		return id, nil
	case errors.Is(err, tenancy.ErrUnauthenticated), errors.Is(err, tenancy.ErrExpired):
		return tenancy.Identity{}, dms.Wrap(dms.SignatureBad, err)
	}
	return tenancy.Identity{}, unavailable(err)
}

// checkBodySigned rejects UNSIGNED-PAYLOAD where the body selects the action or its object: in SQS requests and in management
// requests. The REST routes that send and acknowledge messages name both in the URL.
func (c *call) checkBodySigned() error {
	if accesskey.BodyUnsigned(c.r.Header) && (eventOf(c.ctx()).sqs || c.route.class == admin && len(c.body) > 0) {
		return dms.Errorf(dms.SignatureBad, "UNSIGNED-PAYLOAD is not accepted for this operation: sign the request body")
	}
	return nil
}

// hosts returns host names that the client may have signed although the request carries another
// one, because a proxy has replaced it: the name that a trusted proxy reports, and the public one.
func (a *API) hosts(c *call) []string {
	var all []string
	for _, host := range []string{eventOf(c.ctx()).host, a.host} {
		if host != "" {
			all = append(all, host)
		}
	}
	return all
}

// unavailable gives an error without a code the one that asks to repeat the request.
func unavailable(err error) error {
	if _, ok := errors.AsType[*dms.Error](err); ok {
		return err
	}
	return dms.Wrap(dms.Unavailable, err)
}
