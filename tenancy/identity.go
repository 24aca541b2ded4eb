package tenancy

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Permission is one kind of action on a project's objects.
type Permission uint8

const (
	Observe Permission = iota + 1 // read queues, groups, counters, tags, quotas
	Produce                       // send messages
	Consume                       // receive and acknowledge messages
	Manage                        // create, change and delete queues, groups and tags
	Operate                       // act on the whole service, not on one project
	Inspect                       // browse messages without consuming them
)

// permissionNames are used in stored records, access keys and routes.
var permissionNames = [...]string{
	Observe: "observe", Produce: "produce", Consume: "consume", Manage: "manage", Operate: "operate", Inspect: "inspect",
}

// String returns the name of the permission.
func (p Permission) String() string {
	if p == 0 || int(p) >= len(permissionNames) {
		return fmt.Sprintf("permission %d", uint8(p))
	}
	return permissionNames[p]
}

// ParseQueuePermission reads the name of a permission that can be given for a single queue: all but
// operate.
func ParseQueuePermission(s string) (Permission, error) {
	for _, p := range []Permission{Observe, Produce, Consume, Manage, Inspect} {
		if s == p.String() {
			return p, nil
		}
	}
	return 0, fmt.Errorf("unknown permission %.32q: expected observe, produce, consume, manage or inspect", s)
}

// Role is a named set of permissions. Identity providers and access keys give roles.
type Role string

const (
	Viewer   Role = "viewer"
	Producer Role = "producer"
	Consumer Role = "consumer"
	Manager  Role = "manager"
	Operator Role = "operator"
)

func ParseRole(s string) (Role, error) {
	switch r := Role(s); r {
	case Viewer, Producer, Consumer, Manager, Operator:
		return r, nil
	}
	return "", fmt.Errorf("unknown role %q: expected viewer, producer, consumer, manager or operator", s)
}

// Allows reports whether the role includes the permission. A manager may do everything inside the
// project. An operator may not read or send messages.
func (r Role) Allows(p Permission) bool {
	switch r {
	case Viewer:
		return p == Observe
	case Producer:
		return p == Observe || p == Produce
	case Consumer:
		return p == Observe || p == Consume || p == Inspect
	case Manager:
		return p == Observe || p == Produce || p == Consume || p == Manage || p == Inspect
	case Operator:
		return p == Operate
	}
	return false
}

// Grant holds an identity's permissions in one project.
type Grant struct {
	Name  string // the project's name, where the credential carries one
	Roles []Role
	// Queues are permissions on single queues, by queue id. A grant has either roles or these.
	Queues map[string][]Permission
}

// Identity is a verified caller. The zero value may do nothing.
type Identity struct {
	Issuer  string // the identity provider; "access-key" for signed requests
	Subject string // the caller's name at the issuer, which never changes
	Name    string // for display; may be empty
	KeyID   string // the access key that was used; may be empty
	Client  string // the program that got the token; may be empty
	Grants  map[ProjectID]Grant
	// Certificate is the client certificate to which the credential is bound, or zero. The caller
	// must have it (RFC 8705).
	Certificate Thumbprint

	// KeyGeneration is the generation of the secret that was used: how often the key had been
	// rotated.
	KeyGeneration int
	// TokenID names the token in the audit trail and in revocations; it is not secret. Origins name
	// the tokens that were exchanged for this one, the first one first.
	TokenID string
	Origins []string
	// Offers are the projects for which a token without a project can be exchanged. They permit
	// nothing else. For other tokens Offers is nil.
	Offers map[ProjectID]Grant
	// Session is set for temporary credentials. TokenID is then their access key ID, and KeyID is empty.
	Session *RoleSession
}

// Bound reports whether the credential is bound to a certificate, so that a thief cannot use it.
func (id Identity) Bound() bool { return !id.Certificate.IsZero() }

// Can reports whether the caller has the permission in the whole project.
func (id Identity) Can(p Permission, project ProjectID) bool {
	return slices.ContainsFunc(id.Grants[project].Roles, func(r Role) bool { return r.Allows(p) })
}

// Operates reports whether the caller may act on the whole service. An operator of any project may.
func (id Identity) Operates() bool {
	for p := range id.Grants {
		if id.Can(Operate, p) {
			return true
		}
	}
	return false
}

// CanOn reports whether the caller has the permission on the queue, by a role or for this queue
// alone. Every permission on a queue includes observe.
func (id Identity) CanOn(p Permission, project ProjectID, queue string) bool {
	if id.Can(p, project) {
		return true
	}
	given := id.Grants[project].Queues[queue]
	return slices.Contains(given, p) || p == Observe && len(given) > 0
}

// Limited reports whether the caller only has permissions on single queues in the project.
func (id Identity) Limited(project ProjectID) bool {
	g := id.Grants[project]
	return len(g.Roles) == 0 && len(g.Queues) > 0
}

// Member reports whether the caller belongs to the project.
func (id Identity) Member(project ProjectID) bool {
	_, ok := id.Grants[project]
	return ok
}

// Scoped returns the identity with the grant of one project only, and whether it has one.
func (id Identity) Scoped(project ProjectID) (Identity, bool) {
	g, ok := id.Grants[project]
	if !ok {
		return Identity{}, false
	}
	id.Grants = map[ProjectID]Grant{project: g}
	return id, true
}

// Token is a verified bearer token.
type Token struct {
	Identity Identity
	Issued   time.Time // zero if unknown
	Expires  time.Time
}

type identityKey struct{}

func NewContext(ctx context.Context, id Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, id)
}

// FromContext returns the caller that NewContext has stored.
func FromContext(ctx context.Context) (Identity, bool) {
	id, ok := ctx.Value(identityKey{}).(Identity)
	return id, ok
}
