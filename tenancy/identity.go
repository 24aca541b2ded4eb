package tenancy

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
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

// ParseQueuePermission reads the name of a permission that can be given for a single queue: all but operate.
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

// Allows reports whether the role includes the permission. A manager has all in the project; an operator cannot read or send messages.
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
	// Queues are permissions on single queues: by queue id, by the start of their names and "*", or for another project's queue by its
	// ARN without a region. A grant has either roles or these.
	Queues map[string][]Permission
}

// On returns the permissions on a queue. It calls name only if needed; "" matches no prefix. A prefix needs a colon to match a topic.
func (g Grant) On(queue string, name func() string) []Permission {
	all := slices.Clip(g.Queues[queue])
	for key, permissions := range g.Queues {
		if prefix, ok := strings.CutSuffix(key, "*"); ok {
			if rest, ok := strings.CutPrefix(name(), prefix); ok && prefix != "" && !strings.Contains(rest, ":") {
				all = append(all, permissions...)
			}
		}
	}
	return all
}

// Identity is a verified caller. The zero value may do nothing.
type Identity struct {
	Issuer  string // the identity provider; "access-key" for signed requests
	Subject string // the caller's name at the issuer, which never changes
	Name    string // for display; may be empty
	KeyID   string // the access key that was used; may be empty
	Client  string // the program that got the token; may be empty
	Grants  map[ProjectID]Grant
	// Certificate is the client certificate to which the credential is bound, or zero. The caller must have it (RFC 8705).
	Certificate Thumbprint

	// KeyGeneration is the generation of the secret that was used: how often the key had been rotated.
	KeyGeneration int
	// TokenID names the token in audit records and revocations, and is not secret. Origins name those exchanged for it, oldest first.
	TokenID string
	Origins []string
	// Offers are the projects that a token without a project can be exchanged for, and permit nothing else. Other tokens have nil.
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

// CanOn reports whether the caller has the permission on the queue, by a role or directly. Every queue permission includes observe.
func (id Identity) CanOn(p Permission, project ProjectID, queue string) bool {
	return id.CanOnNamed(p, project, queue, func() string { return "" })
}

// CanOnNamed is CanOn with the permissions for name prefixes.
func (id Identity) CanOnNamed(p Permission, project ProjectID, queue string, name func() string) bool {
	if id.Can(p, project) {
		return true
	}
	given := id.Grants[project].On(queue, name)
	return slices.Contains(given, p) || p == Observe && len(given) > 0
}

// Limited reports whether the caller only has permissions on single queues in the project.
func (id Identity) Limited(project ProjectID) bool {
	g := id.Grants[project]
	return len(g.Roles) == 0 && len(g.Queues) > 0
}

func (id Identity) Member(project ProjectID) bool {
	_, ok := id.Grants[project]
	return ok
}

type Token struct {
	Identity Identity
	Issued   time.Time // zero if unknown
	Expires  time.Time
}

type identityKey struct{}

func NewContext(ctx context.Context, id Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, id)
}

func FromContext(ctx context.Context) (Identity, bool) {
	id, ok := ctx.Value(identityKey{}).(Identity)
	return id, ok
}

// ErrNoSession means that the session does not exist or has ended.
var ErrNoSession = errors.New("no such session")

// Session is a sign-in to the console. Its tokens never leave the service.
type Session struct {
	Provider string `json:"Provider"` // the identity provider's id in this service
	Access   string `json:"Access"`   // access token
	ID       string `json:"ID"`       // ID token
	Refresh  string `json:"Refresh"`  // "" if the provider gave none
	// ByID means that the ID token identifies the caller. Then the access token is for the provider only.
	ByID    bool      `json:"ByID"`
	Expires time.Time `json:"Expires"` // of the token that identifies the caller
	// Received is when the tokens were received. It is zero in sessions of older nodes.
	Received time.Time `json:"Received,omitzero"`
	// UserInfo is the provider's UserInfo response, which adds claims to the ID token, or "".
	UserInfo string    `json:"UserInfo,omitempty"`
	Started  time.Time `json:"Started"`
	Used     time.Time `json:"Used"` // when it was last used, to about a minute
	// Refreshing is until when a node may be renewing the tokens. Other nodes must not use the refresh token until then.
	Refreshing time.Time `json:"Refreshing"`
	// The session counts against the limits of Owner, an access key or user, and of Project.
	Owner   string    `json:"Owner,omitempty"`
	Project ProjectID `json:"Project,omitempty"`
}

// LogValue, String and GoString leave out the tokens.
func (s Session) LogValue() slog.Value {
	return slog.GroupValue(slog.String("provider", s.Provider), slog.Time("started", s.Started))
}

func (s Session) String() string { return "session of " + s.Provider }

func (s Session) GoString() string { return s.String() }

// MaxRoleSession is the longest lifetime of temporary credentials, as in AWS.
const MaxRoleSession = 12 * time.Hour

// A RoleSession describes the temporary credentials with which a caller has signed a request.
type RoleSession struct {
	Name    string // chosen by the client, and therefore not an identity
	Expires time.Time
	// ProjectCreated distinguishes the project from a later one with the same ID.
	ProjectCreated time.Time
}

// TemporaryCredentials are the credentials of a RoleSession.
type TemporaryCredentials struct {
	KeyID, Secret, SessionToken string
	Expires                     time.Time
}

// SessionExpiredError means that temporary credentials have expired. The caller may see it.
type SessionExpiredError struct {
	// InFlight means that they were valid when the request was signed, so a retry with renewed credentials can succeed.
	InFlight bool
}

func (*SessionExpiredError) Error() string { return "the temporary credentials have expired" }

// A temporary access key ID consists of the prefix that AWS uses, a random part, and a checksum that covers the project.
const (
	temporaryPrefix = "ASIA"
	temporaryRandom = 16
	temporaryCheck  = 8
)

// NewTemporaryKeyID returns a random access key ID for temporary credentials of the project.
func NewTemporaryKeyID(project ProjectID) string {
	return project.withChecksum(temporaryPrefix + rand.Text()[:temporaryRandom])
}

// IsTemporaryKeyID reports whether id has the form of a temporary access key ID.
func IsTemporaryKeyID(id string) bool {
	return len(id) == len(temporaryPrefix)+temporaryRandom+temporaryCheck && strings.HasPrefix(id, temporaryPrefix)
}

// OwnsTemporaryKey reports whether id can be a temporary access key ID of this project.
func (p ProjectID) OwnsTemporaryKey(id string) bool {
	return IsTemporaryKeyID(id) && id == p.withChecksum(id[:len(id)-temporaryCheck])
}

func (p ProjectID) withChecksum(start string) string {
	sum := sha256.Sum256([]byte(string(p) + start))
	return start + base32.StdEncoding.EncodeToString(sum[:])[:temporaryCheck]
}
