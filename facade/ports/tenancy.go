package ports

import (
	"context"
	"net/http"
	"time"

	"dms/monitor/cluster"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/auth/accesskey"
)

// Projects admits the project of a caller, and provisions it on first use. The context of Admit has the caller.
type Projects interface {
	Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error)
}

// Tenants is the project registry, as operators use it.
type Tenants interface {
	// All and Project read this node's cache. Changes made through other nodes arrive within seconds.
	All() []tenancy.Project
	Project(tenancy.ProjectID) (tenancy.Project, error)
	// OfAccount returns the project that has an AWS account number, or "". It reads the cache too, which Refresh updates.
	OfAccount(account string) tenancy.ProjectID
	Refresh(context.Context) error
	// CreateOnce creates a project. If it exists, the error wraps tenancy.ErrExists, unless the same request has just created it.
	// An empty request equals no other.
	CreateOnce(ctx context.Context, p tenancy.Project, request string) error
	// Change updates a project with a function, which may be called several times.
	Change(context.Context, tenancy.ProjectID, func(tenancy.Project) (tenancy.Project, error)) (tenancy.Project, error)
	// Delete removes a project and all its data. It is idempotent.
	Delete(context.Context, tenancy.ProjectID) error
}

// ProjectStates freezes and holds projects. Its methods are idempotent.
type ProjectStates interface {
	// Freeze returns once all nodes have stopped the project's work. The project can be frozen although Freeze fails.
	Freeze(context.Context, tenancy.ProjectID) error
	// Unfreeze needs force if another cluster may have an active copy of the project.
	Unfreeze(ctx context.Context, id tenancy.ProjectID, force bool) error
	// Activate ends a hold.
	Activate(context.Context, tenancy.ProjectID) error
}

// Cluster has the operations on the JetStream cluster.
type Cluster interface {
	// Cluster queries all nodes. It also works when most of them are down.
	Cluster(context.Context) (cluster.State, error)
	// RemoveMember removes a permanently lost node, whose replicas the other nodes then rebuild. If that is not possible, the
	// error wraps cluster.ErrNoMember or cluster.ErrNotNow.
	RemoveMember(ctx context.Context, name string) error
	// RetireMember removes a running node once its replicas have moved to other nodes. Its errors are those of RemoveMember.
	RetireMember(ctx context.Context, name string) error
}

type Audit interface {
	// Ready returns an error while nothing can be written to the project's trail.
	Ready(context.Context, tenancy.ProjectID) error
	// Write returns when the record is on disk on a quorum of nodes. After a timeout, the record is written in the background.
	Write(context.Context, tenancy.ProjectID, audit.Record) error
	// Note counts a call and never blocks.
	Note(tenancy.ProjectID, audit.Kind, audit.Count)
	Page(context.Context, tenancy.ProjectID, audit.Query) (audit.Page, error)
	Verify(context.Context, tenancy.ProjectID) (audit.Report, error)
}

// Credentials verifies and issues credentials. The API checks their certificate binding itself.
type Credentials interface {
	// VerifyToken verifies a bearer token of an identity provider or of this service.
	VerifyToken(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
	// VerifyIDToken verifies an ID token of an identity provider.
	VerifyIDToken(ctx context.Context, provider, token string) (tenancy.Identity, time.Time, error)
	// Issue issues a token for the identity. The token expires by notAfter, and is bound to the same certificate as the identity.
	// An identity with offers and no grants gets a token without a project.
	Issue(id tenancy.Identity, notAfter time.Time) (token string, expires time.Time, err error)
	// InspectToken verifies a token like VerifyToken, and returns all its claims.
	InspectToken(ctx context.Context, token string) (tenancy.Token, error)
	// RevokeToken revokes the token and all tokens that were issued in exchange for it.
	RevokeToken(ctx context.Context, t tenancy.Token, by tenancy.Identity) error
	// VerifySecret checks the secret of an access key. source is the caller's address. The returned time is the key's expiry, or
	// zero if it has none.
	VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error)

	// VerifyRequest verifies a request. If it is invalid, the error wraps tenancy.ErrUnauthenticated. body reads the body, and is
	// called only if the access key exists; its error is returned unchanged. hosts are other host names that the client may have
	// signed.
	VerifyRequest(r *http.Request, hosts []string, body func() ([]byte, error)) (tenancy.Identity, error)
	// VerifyBasic checks the secret, and that the key allows HTTP Basic authentication. Otherwise the error wraps
	// tenancy.ErrUnauthenticated. source is the caller's address.
	VerifyBasic(keyID, secret, source string) (tenancy.Identity, error)

	// VerifyWebIdentity verifies an ID token or access token of any provider.
	VerifyWebIdentity(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
	// IssueTemporary issues AWS credentials for an identity with one project. They expire by notAfter, and are bound to the same
	// certificate as the identity.
	IssueTemporary(id tenancy.Identity, sessionName string, notAfter time.Time) (tenancy.TemporaryCredentials, error)
	RevokeTemporary(ctx context.Context, keyID string, by tenancy.Identity) error
}

// AccessKeys manages the access keys of projects. A secret is returned only once.
type AccessKeys interface {
	List(context.Context, tenancy.ProjectID) ([]tenancy.AccessKey, error)
	Create(ctx context.Context, p tenancy.Project, by tenancy.Identity, k tenancy.NewAccessKey) (tenancy.AccessKey, accesskey.Secret, error)
	Change(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, c tenancy.KeyChange) (tenancy.AccessKey, error)
	Rotate(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, overlap time.Duration, request string) (tenancy.AccessKey, accesskey.Secret, error)
	Delete(ctx context.Context, p tenancy.ProjectID, id string) error
}

// Console is the web console: its pages and its sessions.
type Console interface {
	http.Handler // serves everything below /console/
	// Route returns the pattern that matches a path.
	Route(path string) string
	// Caller returns the identity of the request's session, and false if the request has no session cookie. Its errors are those
	// of Tokens.
	Caller(*http.Request) (tenancy.Identity, bool, error)
	// Presented reports whether the request has a session cookie, valid or not.
	Presented(*http.Request) bool
	// UsedBy records user activity in the session.
	UsedBy(*http.Request)
}
