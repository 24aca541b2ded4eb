package auth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/deploy/config"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/auth/keystore"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/auth/token"
	"dms/tenancy/registry"
	"dms/tenancy/storage/noderpc"
)

// Credentials verifies identity-provider tokens, tokens of this service, access keys and temporary credentials.
type Credentials struct {
	Providers *oidc.Set
	sealer    *token.Sealer
	store     *keystore.Store
	keys      *accesskey.Verifier
	projects  *registry.Registry
	maxTTL    time.Duration // of temporary credentials
}

// New returns the verifier of all credentials. It calls an identity provider when its first token arrives.
func New(c config.Config, providers []config.IdentityProvider, sealer *token.Sealer, store *keystore.Store, projects *registry.Registry, log *slog.Logger) (*Credentials, error) {
	verifier, err := accesskey.NewVerifier(accesskey.Options{Keys: store, Used: store.Used, Fresh: store.Fresh, OpenSession: sealer.OpenSession})
	if err != nil {
		return nil, err
	}
	set, err := NewProviders(providers, log)
	return &Credentials{set, sealer, store, verifier, projects, c.Tenants.MaxTemporaryLife()}, err
}

// VerifyToken implements ports.Credentials.
func (c *Credentials) VerifyToken(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	t, err := c.InspectToken(ctx, raw)
	return t.Identity, t.Expires, err
}

// InspectToken implements ports.Credentials.
func (c *Credentials) InspectToken(ctx context.Context, raw string) (tenancy.Token, error) {
	if !token.Is(raw) {
		id, expires, err := c.Providers.Verify(ctx, raw)
		if err != nil {
			return tenancy.Token{}, err
		}
		id, err = c.current(id, foreignTokenID(raw))
		return tenancy.Token{Identity: id, Expires: expires}, err
	}
	o, err := c.sealer.Open(raw)
	if err != nil {
		return tenancy.Token{}, err
	}
	id, err := c.current(o.Identity, o.ID)
	return tenancy.Token{Identity: id, Issued: o.Issued, Expires: o.Expires}, err
}

// current sets the token ID, and applies the revocations and key changes since the token was issued.
func (c *Credentials) current(id tenancy.Identity, tokenID string) (tenancy.Identity, error) {
	id.TokenID = tokenID
	return c.store.Current(id)
}

// foreignTokenID hashes the signed part of an identity provider's token. It omits the signature: with some algorithms, the holder
// could compute a second valid signature to evade a revocation.
func foreignTokenID(raw string) string {
	signed := raw
	if i := strings.LastIndexByte(raw, '.'); i >= 0 {
		signed = raw[:i]
	}
	sum := sha256.Sum256([]byte(signed))
	return "jwt-" + hex.EncodeToString(sum[:30])
}

// RevokeToken implements ports.Credentials.
func (c *Credentials) RevokeToken(ctx context.Context, t tenancy.Token, by tenancy.Identity) error {
	return c.store.Revoke(ctx, t.Identity.TokenID, t.Expires, by)
}

// VerifySecret implements ports.Credentials.
func (c *Credentials) VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error) {
	return c.keys.VerifySecret(keyID, secret, source)
}

// VerifyBasic implements ports.Credentials.
func (c *Credentials) VerifyBasic(keyID, secret, source string) (tenancy.Identity, error) {
	return c.keys.VerifyBasic(keyID, secret, source)
}

// VerifyIDToken implements ports.Credentials.
func (c *Credentials) VerifyIDToken(ctx context.Context, provider, raw string) (tenancy.Identity, time.Time, error) {
	id, expires, err := c.Providers.VerifyIDToken(ctx, provider, raw)
	return c.currentForeign(raw, id, expires, err)
}

// VerifyWithUserInfo implements console.UserInfoTokens.
func (c *Credentials) VerifyWithUserInfo(ctx context.Context, provider, raw, userInfo string) (tenancy.Identity, time.Time, error) {
	id, expires, err := c.Providers.VerifyWithUserInfo(ctx, provider, raw, userInfo)
	return c.currentForeign(raw, id, expires, err)
}

// currentForeign applies current to the result of a provider's check of the token raw.
func (c *Credentials) currentForeign(raw string, id tenancy.Identity, expires time.Time, err error) (tenancy.Identity, time.Time, error) {
	if err != nil {
		return tenancy.Identity{}, time.Time{}, err
	}
	id, err = c.current(id, foreignTokenID(raw))
	return id, expires, err
}

// Issue implements ports.Credentials.
func (c *Credentials) Issue(id tenancy.Identity, notAfter time.Time) (string, time.Time, error) {
	if id.TokenID != "" {
		id.Origins = append(slices.Clone(id.Origins), id.TokenID)
	}
	return c.sealer.Seal(id, notAfter)
}

// Admission implements ports.Projects. It decides which callers can provision a project.
type Admission struct {
	Projects        *registry.Registry
	IsConfiguredKey func(id string) bool
}

// Admit loads the project for the caller in the context.
func (a Admission) Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	if caller, _ := tenancy.FromContext(ctx); a.endsWithProject(caller) {
		return a.Projects.AdmitExisting(ctx, id)
	}
	return a.Projects.Admit(ctx, id, name)
}

// endsWithProject reports whether deleting a project ends the caller's credential. A node can accept such a credential just before
// it learns of the deletion, and must not create the project again.
func (a Admission) endsWithProject(caller tenancy.Identity) bool {
	isLink := len(caller.Grants) == 0 && len(caller.Offers) == 0
	return isLink || caller.Session != nil || caller.KeyID != "" && !a.IsConfiguredKey(caller.KeyID)
}

// keysChanged makes each node read the changed access keys before it responds.
var keysChanged = noderpc.Topic[struct{}, struct{}]{Name: "keyschanged"}

// ClusterKeys is the store of access keys, with changes that all nodes apply at once.
type ClusterKeys struct {
	*keystore.Store
	Nodes *noderpc.Endpoint
}

// Change changes a key, effective on all nodes when it returns. An unresponsive node follows within seconds.
func (k ClusterKeys) Change(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, c tenancy.KeyChange) (tenancy.AccessKey, error) {
	key, err := k.Store.Change(ctx, p, id, by, c)
	if err == nil {
		_, _ = keysChanged.Call(ctx, k.Nodes, struct{}{})
	}
	return key, err
}

// Serve applies the changes that any node announces, until stop is called.
func (k ClusterKeys) Serve() (stop func(), err error) {
	return keysChanged.Serve(k.Nodes, func(struct{}) (struct{}, error) {
		k.Fresh()
		return struct{}{}, nil
	})
}

// VerifyRequest implements ports.Credentials. It also rejects temporary credentials that were revoked, or whose project was deleted.
func (c *Credentials) VerifyRequest(r *http.Request, hosts []string, body func() ([]byte, error)) (tenancy.Identity, error) {
	id, err := c.keys.VerifyRequest(r, hosts, body)
	if err != nil || id.Session == nil {
		return id, err
	}
	if err = c.checkProject(id); errors.Is(err, tenancy.ErrUnauthenticated) {
		ctx, cancel := context.WithTimeout(r.Context(), projectRefresh)
		defer cancel()
		if err = c.projects.Refresh(ctx); err == nil { // another node may just have created the project
			err = c.checkProject(id)
		}
	}
	if err != nil {
		return tenancy.Identity{}, err
	}
	if c.store.Revoked(id.TokenID) || c.store.Revoked(id.Origins...) {
		return tenancy.Identity{}, fmt.Errorf("%w: %w: it was revoked", tenancy.ErrUnauthenticated, accesskey.ErrSessionToken)
	}
	return id, nil
}
