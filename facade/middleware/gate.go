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

// Options are the dependencies and settings of a Gate. facade.Options documents the fields that it has too.
type Options struct {
	Projects   ports.Projects
	Tenants    ports.Tenants
	Tokens     ports.Tokens
	Signatures ports.Signatures
	Console    ports.Console
	Audit      ports.Audit
	Current    func(tenancy.Identity) (tenancy.Identity, error)
	Names      ports.Names // nil leaves the names of unchanged queues and groups out of audit records

	// DefaultProtocol writes the errors of requests that have no Protocol of their own, such as those for unknown URLs.
	DefaultProtocol Protocol
	PublicURL       string
	Proxies         ratelimit.Proxies

	Capacity   Capacity
	Limits     Limits
	CheckDisks func() error
	AdmitSend  func(context.Context) error
	Memory     *tenancy.MemoryLedger

	Observe  func(context.Context, Observation)
	Log      *slog.Logger
	Requests *slog.Logger
	Now      func() time.Time
}

// A Gate applies the checks and limits that precede every handler.
type Gate struct {
	o           Options
	pools       pools
	limiters    limiters
	rejections  rejectionLog
	crossOrigin *http.CrossOriginProtection // for requests that authenticate with a cookie
	publicHost  string
}

// New validates the options and returns a gate.
func New(o Options) (*Gate, error) {
	if err := cmp.Or(o.Capacity.validate(), o.Limits.validate()); err != nil {
		return nil, err
	}
	if o.CheckDisks == nil {
		o.CheckDisks = func() error { return nil }
	}
	g := &Gate{o: o, pools: newPools(o.Capacity, o.Limits), limiters: newLimiters(o.Limits, o.Memory), crossOrigin: http.NewCrossOriginProtection()}
	if public, err := url.Parse(o.PublicURL); err == nil {
		g.publicHost = public.Host
	}
	if o.PublicURL != "" { // browsers use this origin, even if a proxy rewrites the host
		if err := g.crossOrigin.AddTrustedOrigin(o.PublicURL); err != nil {
			return nil, fmt.Errorf("public URL: %w", err)
		}
	}
	return g, nil
}
