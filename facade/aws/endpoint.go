// Package aws has what the SQS, SNS and STS adapters share: the endpoint that authenticates a request and finds its action, and the
// frames of requests, responses and errors.
package aws

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// maxBody is the largest request: a batch of 1 MiB in which every byte is percent-encoded.
const maxBody = 3<<20 + 64<<10

// maxUnsignedBody limits an unsigned request.
const maxUnsignedBody = 64 << 10

// An Endpoint serves the three APIs on the same URLs. The Version parameter selects one, because an action's name alone is ambiguous.
type Endpoint struct {
	Gate          *middleware.Gate
	Deps          *ports.Deps
	SQS, SNS, STS API
}

// An API is the set of actions of one AWS service.
type API struct {
	Name    string
	Actions map[string]Action
	// Translate returns the error of an action as clients receive it. nil means the function Translate.
	Translate func(action string, err error) *awserr.Error
}

// An Action is one operation of an API.
type Action struct {
	Needs tenancy.Permission
	// LooksUp lets a caller without the permission run the action with Observe instead. The handler must then change nothing.
	LooksUp bool
	AnyKey  bool // needs no permission
	Login   bool // needs no signature: the handler verifies a credential itself
	Class   middleware.Class
	Stores  bool // needs free disk space
	Handle  Handler
	// Unsigned, if set, serves a request without a signature. It must authorize the call and execute it.
	Unsigned func(*middleware.Call, Request) error
	Variant  *Variant
}

// A Variant is another operation that some requests of an action mean. Its handler must be safe for any request.
type Variant struct {
	Operation string // its name for access policies
	Needs     tenancy.Permission
	Selects   func(Request) bool
	Handle    Handler
}

// A Handler returns the result of an action.
type Handler func(*middleware.Call, Request) (any, error)

// Written is the result of a handler that has sent the response itself.
type Written struct{}

// protocolOf returns the protocol of a version. SQS serves every version that belongs to no other API.
func (e *Endpoint) protocolOf(version string) Protocol {
	switch version {
	case SNSVersion:
		return Protocol{version, e.SNS}
	case STSVersion:
		return Protocol{version, e.STS}
	}
	return Protocol{version, e.SQS}
}

// recordAPI records a finished request's API for its span, unless the action is unknown: clients must not choose span names.
func (p *Protocol) recordAPI(info *middleware.Info) {
	if _, known := p.api.Actions[info.Action]; known {
		info.AWSService = p.api.Name
	}
}

// The audited actions of requests that are rejected before their action is known.
const (
	unknownSQSAction = "SQSRequest"
	unknownSNSAction = "SNSRequest"
)

var (
	sqsQueuePath = regexp.MustCompile(`^/[0-9]{12}/[^/]+/?$`)
	accountPath  = regexp.MustCompile(`^/[0-9]{12}/?$`)
)

// isRoot matches the endpoint's path. It ignores the account number that emulator setups append: the credential selects the project.
func isRoot(r *http.Request) bool { return r.URL.Path == "/" || accountPath.MatchString(r.URL.Path) }

// Matches reports whether a request is for the AWS endpoint. No other route has these URLs.
func Matches(r *http.Request) bool {
	return sqsQueuePath.MatchString(r.URL.Path) || isRoot(r) && (r.Method == http.MethodPost || r.URL.Query().Has("Action"))
}

// Middleware serves the requests for the AWS endpoint, and passes all others to next.
func (e *Endpoint) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !Matches(r) && !e.isEmulatorURL(r) {
			next.ServeHTTP(w, r)
			return
		}
		protocol := &Protocol{api: e.SQS}
		rt := middleware.Route{Method: http.MethodPost, Pattern: "/", Action: unknownSQSAction, MaxBody: maxBody, SignedBody: true, Protocol: protocol}
		if !isRoot(r) {
			rt.Pattern = "/{account}/{queue}"
		}
		if _, _, service := middleware.ClaimedScope(r); service == "sns" { // the body, which has the version, is parsed only after authentication
			rt.Action, *protocol = unknownSNSAction, e.protocolOf(SNSVersion)
		}
		if claimed := claimedAction(r); e.SQS.Actions[claimed].Handle != nil || e.SNS.Actions[claimed].Handle != nil {
			rt.Action = claimed
		}
		defer protocol.recordAPI(middleware.InfoOf(r.Context()))
		e.Gate.Serve(w, r, rt, func(c *middleware.Call) error { return retryIfExpiredInFlight(e.run(c, protocol)) })
	})
}

// run authenticates a call, finds its action in the body, authorizes it and executes it.
func (e *Endpoint) run(c *middleware.Call, protocol *Protocol) error {
	c.DeferAuthFailures()
	if c.Request.Method == http.MethodGet && !c.Request.URL.Query().Has("Action") {
		return awserr.ErrUnknownOperation // a queue's URL in a browser
	}
	unsigned := c.Request.Header.Get("Authorization") == "" && !c.Request.URL.Query().Has("X-Amz-Signature")
	if unsigned && (e.Deps.AnyCaller == nil || e.SNS.Actions[claimedAction(c.Request)].Unsigned != nil) {
		return e.runUnsigned(c, protocol)
	}
	caller, err := e.authenticate(c)
	if err != nil {
		return err
	}
	e.Gate.SetCaller(c, caller)
	request, err := Read(c.Request, c.Body)
	if err != nil {
		return err
	}
	*protocol = e.protocolOf(request.Version)
	if isRoot(c.Request) {
		request.Path = ""
	}
	name := request.Action
	act, ok := protocol.api.Actions[name]
	if !ok || !request.JSON && request.Path != "" && (name == "CreateQueue" || name == "ListQueues") {
		return request.unknown()
	}
	if act.Login {
		return e.runLogin(c, act, request)
	}
	if project, _ := middleware.OnlyProject(caller); act.LooksUp && !caller.Can(act.Needs, project) {
		act.Needs = tenancy.Observe
	}
	c.Info.Action, c.Info.CountUse = name, act.Class != middleware.Admin
	if v := act.Variant; v != nil && v.Selects(request) {
		name, act.Needs, act.Handle = v.Operation, v.Needs, v.Handle
	}
	rt := &c.Route
	rt.Action, rt.Needs, rt.AnyMember, rt.Class, rt.Stores = name, act.Needs, act.AnyKey, act.Class, act.Stores
	rt.QueueScoped = name != "CreateQueue" // the handler looks up the queue and checks it
	rt.Handler = func(c *middleware.Call) error { return Respond(c, request, act.Handle) }
	if err := e.Gate.AuthorizeOwnProject(c); err != nil {
		return err
	}
	return e.Gate.Execute(c)
}

// authenticate identifies the caller and reads the body.
func (e *Endpoint) authenticate(c *middleware.Call) (tenancy.Identity, error) {
	if err := e.Gate.CheckAuthFailures(c, middleware.SignatureOf(c.Request)); err != nil {
		return tenancy.Identity{}, err
	}
	if e.Deps.AnyCaller == nil {
		return e.Gate.VerifySignature(c)
	}
	caller, err := e.anyCaller(c.Request)
	if err != nil {
		return caller, err
	}
	return caller, e.Gate.SkipSignature(c)
}

// runUnsigned serves a request without a signature. Only the token exchange and the confirmation of a subscription need none.
func (e *Endpoint) runUnsigned(c *middleware.Call, protocol *Protocol) error {
	missing := &errcode.Error{Code: errcode.TokenMissing}
	if isJSON(c.Request) || !isRoot(c.Request) {
		return missing
	}
	if c.Request.ContentLength > maxUnsignedBody {
		// The body is not read, so the action is unknown.
		missing.Message = fmt.Sprintf("the request has no signature, and exceeds the %d bytes that AssumeRoleWithWebIdentity allows", maxUnsignedBody)
		return missing
	}
	c.Route.Public, c.Route.MaxBody = true, maxUnsignedBody
	if err := e.Gate.ReadBody(c); err != nil {
		return err
	}
	request, err := Read(c.Request, c.Body)
	if err != nil {
		return missing
	}
	*protocol = e.protocolOf(request.Version)
	switch act := protocol.api.Actions[request.Action]; {
	case act.Unsigned != nil:
		return act.Unsigned(c, request)
	case act.Login:
		return e.runLogin(c, act, request)
	}
	return missing
}

// runLogin runs an action whose handler verifies a credential itself.
func (e *Endpoint) runLogin(c *middleware.Call, act Action, request Request) error {
	c.Info.Action, c.Info.CountUse = request.Action, true
	rt := &c.Route
	rt.Action, rt.Public, rt.Login, rt.AnyMember = request.Action, true, true, true
	rt.Handler = func(c *middleware.Call) error { return Respond(c, request, act.Handle) }
	return e.Gate.Execute(c)
}

// Respond runs a handler and writes its result.
func Respond(c *middleware.Call, request Request, handle Handler) error {
	result, err := handle(c, request)
	if _, done := result.(Written); err != nil || done {
		return err
	}
	return request.Write(c.Writer, result, c.Info.RequestID)
}

// anyCaller returns the caller of a request whose credentials are not verified.
func (e *Endpoint) anyCaller(r *http.Request) (tenancy.Identity, error) {
	if e.mayBeCrossSite(r) {
		return tenancy.Identity{}, errcode.Errorf(errcode.AccessDenied, "cross-site requests are rejected with --any-credentials: use an SQS client, or a loopback host name")
	}
	if e.Deps.KeyIdentity != nil {
		keyID, _, _ := middleware.ClaimedScope(r)
		owner := e.Deps.KeyIdentity(keyID)
		if project, ok := middleware.OnlyProject(owner); ok && !e.Deps.AnyCaller.Member(project) {
			return owner, nil
		}
	}
	return *e.Deps.AnyCaller, nil
}

// isEmulatorURL reports whether a request is for a queue URL of the form /queue/NAME, which SQS emulators use.
func (e *Endpoint) isEmulatorURL(r *http.Request) bool {
	return e.Deps.AnyCaller != nil && strings.HasPrefix(r.URL.Path, "/queue/")
}

// mayBeCrossSite reports whether another web site may have caused the request.
func (e *Endpoint) mayBeCrossSite(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" && site != "none" {
		return true
	}
	origin := r.Header.Get("Origin")
	if middleware.IsLoopback(r.Host) || r.Host == e.Gate.PublicHost() {
		return origin != "" && origin != "http://"+r.Host && origin != "https://"+r.Host
	}
	// A site can point its own name at this machine. Over plain HTTP, browsers then send neither header with a GET.
	return origin != "" || r.Method != http.MethodPost
}
