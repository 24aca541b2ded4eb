package aws

import (
	"errors"
	"net/http"
	"regexp"

	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// maxBody is the largest request: a batch of 1 MiB in which every byte is percent-encoded.
const maxBody = 3<<20 + 64<<10

// The audited actions of requests that are rejected before their action is known.
const (
	unknownSQSAction = "SQSRequest"
	unknownSNSAction = "SNSRequest"
)

var (
	sqsQueuePath = regexp.MustCompile(`^/[0-9]{12}/[^/]+/?$`)
	accountPath  = regexp.MustCompile(`^/[0-9]{12}/?$`)
)

// isRoot reports whether the path is that of the endpoint itself. Setups for emulators append an account number, which is ignored:
// the credential selects the project.
func isRoot(r *http.Request) bool { return r.URL.Path == "/" || accountPath.MatchString(r.URL.Path) }

// Matches reports whether a request is for the AWS endpoint. No other route has these URLs.
func Matches(r *http.Request) bool {
	return sqsQueuePath.MatchString(r.URL.Path) || isRoot(r) && (r.Method == http.MethodPost || r.URL.Query().Has("Action"))
}

// Middleware serves the requests for the AWS endpoint, and passes all others to next.
func (a *Adapter) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.serveCertificate(w, r) {
			return
		}
		if a.o.SQS == nil || !Matches(r) && !a.isEmulatorURL(r) {
			next.ServeHTTP(w, r)
			return
		}
		protocol := &Protocol{}
		rt := middleware.Route{Method: http.MethodPost, Pattern: "/", Action: unknownSQSAction, MaxBody: maxBody, SignedBody: true, Protocol: protocol}
		if !isRoot(r) {
			rt.Pattern = "/{account}/{queue}"
		}
		if sqs.SigningService(r) == "sns" { // the body, which has the version, is parsed only after authentication
			rt.Action, protocol.version = unknownSNSAction, sqs.SNSVersion
		}
		if claimed := sqs.ClaimedAction(r); a.actions[sqsVersion][claimed].handle != nil || a.actions[sqs.SNSVersion][claimed].handle != nil {
			rt.Action = claimed
		}
		defer a.recordService(middleware.InfoOf(r.Context()), protocol)
		a.gate.Serve(w, r, rt, func(c *middleware.Call) error { return retryIfExpiredInFlight(a.run(c, protocol)) })
	})
}

// run authenticates a call, finds its action in the body, authorizes it and executes it.
func (a *Adapter) run(c *middleware.Call, protocol *Protocol) error {
	c.DeferAuthFailures()
	if c.Request.Method == http.MethodGet && !c.Request.URL.Query().Has("Action") {
		return sqs.ErrUnknownOperation // a queue's URL in a browser
	}
	unsigned := c.Request.Header.Get("Authorization") == "" && !c.Request.URL.Query().Has("X-Amz-Signature")
	if unsigned && (a.o.AnyCaller == nil || sqs.ClaimedAction(c.Request) == confirmAction) {
		return a.runUnsigned(c, protocol)
	}
	caller, err := a.authenticate(c)
	if err != nil {
		return err
	}
	a.gate.SetCaller(c, caller)
	request, err := sqs.Read(c.Request, c.Body)
	if err != nil {
		return err
	}
	protocol.version = request.Version
	if isRoot(c.Request) {
		request.Path = ""
	}
	name := request.Action
	act, ok := a.actions.find(request)
	if !ok || !request.JSON && request.Path != "" && (name == "CreateQueue" || name == "ListQueues") {
		return request.Unknown()
	}
	if act.login {
		return a.runLogin(c, act, request)
	}
	if project, _ := middleware.OnlyProject(caller); act.looksUp && !caller.Can(act.needs, project) {
		act.needs = tenancy.Observe
	}
	c.Info.Action, c.Info.CountUse = name, act.class != middleware.Admin
	rt := &c.Route
	rt.Action, rt.Needs, rt.AnyMember, rt.Class, rt.Stores = name, act.needs, act.anyKey, act.class, act.stores
	rt.QueueScoped = name != "CreateQueue" // the handler looks up the queue and checks it
	rt.Handler = func(c *middleware.Call) error { return a.respond(c, act, request) }
	if err := a.gate.AuthorizeOwnProject(c); err != nil {
		return err
	}
	return a.gate.Execute(c)
}

// authenticate identifies the caller and reads the body.
func (a *Adapter) authenticate(c *middleware.Call) (tenancy.Identity, error) {
	if err := a.gate.CheckAuthFailures(c, middleware.SignatureOf(c.Request)); err != nil {
		return tenancy.Identity{}, err
	}
	if a.o.AnyCaller == nil {
		return a.gate.VerifySignature(c)
	}
	caller, err := a.anyCaller(c.Request)
	if err != nil {
		return caller, err
	}
	return caller, a.gate.SkipSignature(c)
}

// respond runs an action and writes its result.
func (a *Adapter) respond(c *middleware.Call, act action, request sqs.Request) error {
	result, err := act.handle(a, c, request)
	if invalid, ok := errors.AsType[*sqs.Error](err); ok {
		return errcode.Wrap(errcode.BadRequest, invalid) // so that the gate counts it as a rejection
	}
	if _, done := result.(written); err != nil || done {
		return err
	}
	return request.Write(c.Writer, result, c.Info.RequestID)
}
