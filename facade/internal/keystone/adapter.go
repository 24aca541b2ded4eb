package keystone

import (
	"context"
	"time"

	"dms/facade/internal/gate"
	"dms/tenancy"
)

// Options are the dependencies and settings of an Adapter. facade.Options documents the fields that it has too.
type Options struct {
	Exchange    Exchange
	Sessions    Sessions
	ProjectName func(tenancy.ProjectID) string
	Region      string
	Domain      string
	HasConsole  bool // browsers that open / are redirected to the console
	Now         func() time.Time
}

// Exchange is the part of facade.Exchange that this package uses.
type Exchange interface {
	VerifyIDToken(ctx context.Context, provider, token string) (tenancy.Identity, time.Time, error)
	Issue(id tenancy.Identity, notAfter time.Time) (token string, expires time.Time, err error)
}

// Sessions is the part of facade.Sessions that this package uses.
type Sessions interface {
	InspectToken(ctx context.Context, token string) (tenancy.Token, error)
	RevokeToken(ctx context.Context, t tenancy.Token, by tenancy.Identity) error
	VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error)
}

// An Adapter serves the Keystone API.
type Adapter struct {
	gate *gate.Gate
	o    Options
}

// New returns an adapter whose requests pass g.
func New(g *gate.Gate, o Options) *Adapter {
	if o.ProjectName == nil {
		o.ProjectName = func(tenancy.ProjectID) string { return "" }
	}
	return &Adapter{gate: g, o: o}
}
