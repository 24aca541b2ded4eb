package gate

import (
	"context"
	"net/http"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
)

// Console is the part of facade.Console that this package uses.
type Console interface {
	Route(path string) string
	Caller(*http.Request) (tenancy.Identity, bool, error)
	Presented(*http.Request) bool
	UsedBy(*http.Request)
}

// Projects is the part of facade.Projects that this package uses.
type Projects interface {
	Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error)
}

// Tenants is the part of facade.Tenants that this package uses.
type Tenants interface {
	Project(tenancy.ProjectID) (tenancy.Project, error)
}

// Audit is the part of facade.Audit that this package uses.
type Audit interface {
	Ready(context.Context, tenancy.ProjectID) error
	Write(context.Context, tenancy.ProjectID, audit.Record) error
	Note(tenancy.ProjectID, audit.Kind, audit.Count)
}

// Tokens is the part of facade.Tokens that this package uses.
type Tokens interface {
	VerifyToken(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
}

// Signatures is the part of facade.Signatures that this package uses.
type Signatures interface {
	VerifyRequest(r *http.Request, hosts []string, body func() ([]byte, error)) (tenancy.Identity, error)
}
