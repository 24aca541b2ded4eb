package middleware

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"dms/facade/ports"
	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
)

// A Route is one operation of the API. It must set exactly one of Needs, CallerOnly and Public, or the API does not start.
type Route struct {
	Method  string
	Pattern string
	Action  string // name of the operation in the audit trail; the router sets it from openapi.yaml

	Needs      tenancy.Permission
	CallerOnly bool // needs an authenticated caller, but no project
	Public     bool
	Login      bool // public, and the handler calls CheckAuthFailures and verifies a credential itself
	// AnyMember waives Needs for a call that AuthorizeOwnProject checks.
	AnyMember bool
	// QueueScoped admits queue-scoped callers although the URL names no queue. The handler must show only their queues.
	QueueScoped bool
	// Shareable admits the ARN of another project's queue in the URL. The handler must do no more than SQS or SNS allow there.
	Shareable bool
	// WhileFrozen admits callers although their project is frozen.
	WhileFrozen bool
	// SignedBody means that the body selects the operation, so a signature must always cover it.
	SignedBody bool

	Class    Class
	MaxBody  int64 // in bytes
	Stores   bool  // needs free disk space
	Messages bool  // an operation on messages, whose body errors have their own codes
	Bulk     bool  // has the limits of bulk operations

	// Timeout, if set, replaces the default timeout of the handler.
	Timeout time.Duration
	// WorkMemory is set for a route that processes a large body in parts. It returns the memory that the handler needs beside a body
	// of the given size. Such a route accepts gzip, and MaxBody also limits the decompressed body.
	WorkMemory func(size int64) int64

	Protocol Protocol // nil means the gate's default protocol
	Handler  func(*Call) error
}

// Common values of Route.MaxBody.
const (
	NoBody     = 4 << 10 // read for the signature, otherwise ignored
	ManageBody = 64 << 10
)

// Validate checks that the route has one access rule, a body limit and a handler.
func (rt Route) Validate() error {
	rules := 0
	for _, stated := range []bool{rt.Public, rt.CallerOnly, rt.Needs != 0} {
		if stated {
			rules++
		}
	}
	switch {
	case rules != 1:
		return fmt.Errorf("route %s %s must either need a permission, or a caller, or be public", rt.Method, rt.Pattern)
	case rt.Login && !rt.Public:
		return fmt.Errorf("route %s %s is a login that is not public", rt.Method, rt.Pattern)
	case rt.MaxBody <= 0 || rt.Handler == nil:
		return fmt.Errorf("route %s %s has no body limit or no handler", rt.Method, rt.Pattern)
	}
	return nil
}

// audited reports whether each call gets an audit record, as changes do. Calls that move messages are only counted.
func (rt Route) audited() bool {
	return (rt.Needs == tenancy.Manage || rt.Needs == tenancy.Operate || rt.CallerOnly) && rt.Method != http.MethodGet
}

// Config has the limits and hooks of a Gate.
type Config struct {
	Capacity Capacity
	Limits   Limits
	// Quotas has this node's shares of the projects' rate quotas. If it is nil, the node admits the whole of each quota.
	Quotas *ratelimit.Quotas
	// Proxies are the networks of trusted proxies. The API accepts the client address and the host that they report.
	Proxies ratelimit.Proxies
	// Memory, if set, limits the memory that each project's requests hold.
	Memory *tenancy.MemoryLedger
	// CheckDisks, if set, returns an error while writes must be rejected. Only operations that store data call it. It must not block.
	CheckDisks func() error
	// AdmitSend, if set, may delay a send briefly. It returns an error if there is no memory for it.
	AdmitSend func(context.Context) error
	// Observe, if set, is called after each response, from the request's goroutine. It must not block.
	Observe func(context.Context, Observation)
	// Denied, if set, counts the requests that an access policy has denied. It must not block.
	Denied func(action string, n int)
	// Requests is the access log; nil means that only server errors are logged, in Deps.Log.
	Requests *slog.Logger
}

// A Gate applies the checks and limits that precede every handler.
type Gate struct {
	deps        *ports.Deps
	config      Config
	protocol    Protocol // for requests that have none of their own, such as those for unknown URLs
	pools       pools
	waiting     *pool // see waitingSends
	limiters    limiters
	rejections  rejectionLog
	crossOrigin *http.CrossOriginProtection // for requests that authenticate with a cookie
	publicHost  string
}

func New(deps *ports.Deps, o Config, defaultProtocol Protocol) (*Gate, error) {
	if err := cmp.Or(o.Capacity.validate(), o.Limits.validate()); err != nil {
		return nil, err
	}
	if o.CheckDisks == nil {
		o.CheckDisks = func() error { return nil }
	}
	o.Quotas = cmp.Or(o.Quotas, new(ratelimit.Quotas))
	g := &Gate{deps: deps, config: o, protocol: defaultProtocol, pools: newPools(o.Capacity, o.Limits), waiting: newPool(waitingSends), limiters: newLimiters(o.Limits, o.Memory), crossOrigin: http.NewCrossOriginProtection()}
	if public, err := url.Parse(deps.PublicURL); err == nil {
		g.publicHost = public.Host
	}
	if deps.PublicURL != "" { // browsers use this origin, even if a proxy rewrites the host
		if err := g.crossOrigin.AddTrustedOrigin(deps.PublicURL); err != nil {
			return nil, fmt.Errorf("public URL: %w", err)
		}
	}
	return g, nil
}
