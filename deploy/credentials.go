package deploy

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"dms/deploy/keys"
	"dms/tenancy"
	"dms/tenancy/accesskey"
	"dms/tenancy/keystore"
	"dms/tenancy/oidc"
	"dms/tenancy/token"
)

// credentials verifies all that a caller can present: tokens of identity providers, tokens of this
// service, and access keys.
type credentials struct {
	providers *oidc.Set
	sealer    *token.Sealer
	store     *keystore.Store
	keys      *accesskey.Verifier
}

// VerifyToken implements facade.Tokens.
func (c *credentials) VerifyToken(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	t, err := c.InspectToken(ctx, raw)
	return t.Identity, t.Expires, err
}

// InspectToken implements facade.Sessions.
func (c *credentials) InspectToken(ctx context.Context, raw string) (tenancy.Token, error) {
	if !token.Is(raw) {
		id, expires, err := c.providers.Verify(ctx, raw)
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

// current adds the name of the token, and applies what has changed since the token was issued.
func (c *credentials) current(id tenancy.Identity, tokenID string) (tenancy.Identity, error) {
	id.TokenID = tokenID
	return c.store.Current(id)
}

// foreignTokenID names a token of an identity provider by the part that is signed. It leaves out
// the signature: for some algorithms, the owner of a token can make a second valid signature, and
// the token would no longer count as revoked.
func foreignTokenID(raw string) string {
	signed := raw
	if i := strings.LastIndexByte(raw, '.'); i >= 0 {
		signed = raw[:i]
	}
	sum := sha256.Sum256([]byte(signed))
	return "jwt-" + hex.EncodeToString(sum[:30])
}

// RevokeToken implements facade.Sessions.
func (c *credentials) RevokeToken(ctx context.Context, t tenancy.Token, by tenancy.Identity) error {
	return c.store.Revoke(ctx, t.Identity.TokenID, t.Expires, by)
}

// VerifySecret implements facade.Sessions.
func (c *credentials) VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error) {
	return c.keys.VerifySecret(keyID, secret, source)
}

// VerifyBasic implements facade.BasicAuth.
func (c *credentials) VerifyBasic(keyID, secret, source string) (tenancy.Identity, error) {
	return c.keys.VerifyBasic(keyID, secret, source)
}

// VerifyIDToken implements facade.Exchange.
func (c *credentials) VerifyIDToken(ctx context.Context, provider, raw string) (tenancy.Identity, time.Time, error) {
	id, expires, err := c.providers.VerifyIDToken(ctx, provider, raw)
	if err != nil {
		return tenancy.Identity{}, time.Time{}, err
	}
	id, err = c.current(id, foreignTokenID(raw))
	return id, expires, err
}

// VerifyWithUserInfo implements console.UserInfoTokens.
func (c *credentials) VerifyWithUserInfo(ctx context.Context, provider, raw, userInfo string) (tenancy.Identity, time.Time, error) {
	id, expires, err := c.providers.VerifyWithUserInfo(ctx, provider, raw, userInfo)
	if err != nil {
		return tenancy.Identity{}, time.Time{}, err
	}
	id, err = c.current(id, foreignTokenID(raw))
	return id, expires, err
}

// Issue implements facade.Exchange.
func (c *credentials) Issue(id tenancy.Identity, notAfter time.Time) (string, time.Time, error) {
	if id.TokenID != "" {
		id.Origins = append(slices.Clone(id.Origins), id.TokenID)
	}
	return c.sealer.Seal(id, notAfter)
}

// NewSealer returns what seals and opens the tokens of this service.
func NewSealer(set *keys.Set) (*token.Sealer, error) {
	sealing, err := set.Sealing("token")
	if err != nil {
		return nil, err
	}
	return token.New(sealing, nil)
}

// openCredentials makes what verifies callers. An identity provider is called when its first token
// comes.
func (n *Node) openCredentials(context.Context) (stop, error) {
	sealer, err := NewSealer(n.keys)
	if err != nil {
		return nil, err
	}
	verifier, err := accesskey.NewVerifier(accesskey.Options{Keys: n.keystore, Used: n.keystore.Used, Fresh: n.keystore.Fresh, OpenSession: sealer.OpenSession})
	if err != nil {
		return nil, err
	}
	providers, err := newProviders(n.providers, n.log)
	if err != nil {
		return nil, err
	}
	n.credentials = &credentials{providers: providers, sealer: sealer, store: n.keystore, keys: verifier}
	return closing(providers.Close), nil
}
