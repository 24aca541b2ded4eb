// Package oidc verifies tokens of OpenID Connect identity providers. Package go-oidc finds the
// provider's keys and checks the form of a token. This package decides the rest: algorithms, types
// of tokens, audiences, times, bindings to certificates, and how often keys are fetched. Package
// claims reads the claims of a valid token.
//
// A provider may be down when the service starts. Its keys are fetched for the first token, and
// then in the background, but never more often than keySet allows.
package oidc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/claims"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
)

const maxToken = 16 << 10 // bytes of a token

const (
	DefaultSkew = 60 * time.Second
	MaxSkew     = 5 * time.Minute

	DefaultTTL = 24 * time.Hour
	MaxTTL     = 30 * 24 * time.Hour

	MinStaleKeys = 24 * time.Hour // also the default
	MaxStaleKeys = 30 * 24 * time.Hour
)

// Options specify which provider is trusted, and for what.
type Options struct {
	ID       string   // name of the provider in this service, as X-Idp-Id carries it
	Issuer   string   // exact; https, or http on a loopback address
	Audience []string // a token must name at least one, exactly
	// ClientIDAsAudience compares client_id with Audience if a token has no aud claim.
	ClientIDAsAudience bool
	// ReadKeys, if set, returns the signing keys as a JSON Web Key Set in place of each fetch. The provider is never called.
	ReadKeys func() ([]byte, error)
	// RequireAccessType rejects bearer tokens without the type at+jwt (RFC 9068). Set it if the provider can write the type: otherwise only
	// the claims distinguish ID tokens from access tokens.
	RequireAccessType bool
	// Claims interpret the claims of a token. The zero value stands for claims.Default.
	Claims claims.Expressions
	// Skew extends a token's validity at both ends for clock differences, up to MaxSkew. 0 means DefaultSkew.
	Skew time.Duration
	// TTL is the maximum lifetime of a token, up to MaxTTL. It counts from iat, or from now if there is no iat. 0 means DefaultTTL.
	TTL time.Duration
	// StaleKeys is how long old keys are used when no new ones can be fetched: MinStaleKeys to MaxStaleKeys. 0 means MinStaleKeys.
	StaleKeys time.Duration
	Client    *http.Client     // nil means a new one; redirects are never followed
	Log       *slog.Logger     // nil discards
	Now       func() time.Time // nil means time.Now
}

func (o Options) Validate() error {
	_, err := o.check()
	return err
}

// check fills in defaults and compiles the expressions.
func (o *Options) check() (*claims.Mapping, error) {
	if o.ID == "" {
		return nil, errors.New("identity provider has no id")
	}
	if err := checkURL(o.Issuer); err != nil {
		return nil, fmt.Errorf("identity provider %s: issuer: %w", o.ID, err)
	}
	if len(o.Audience) == 0 || slices.Contains(o.Audience, "") {
		return nil, fmt.Errorf("identity provider %s: no audience, or an empty one", o.ID)
	}
	for _, d := range []struct {
		name          string
		value         *time.Duration
		least, normal time.Duration
		limit         time.Duration
	}{
		{"skew", &o.Skew, time.Second, DefaultSkew, MaxSkew},
		{"life", &o.TTL, time.Minute, DefaultTTL, MaxTTL},
		{"stale keys", &o.StaleKeys, MinStaleKeys, MinStaleKeys, MaxStaleKeys},
	} {
		if *d.value == 0 {
			*d.value = d.normal
		}
		if *d.value < d.least || *d.value > d.limit {
			return nil, fmt.Errorf("identity provider %s: %s is %s, expected %s to %s", o.ID, d.name, *d.value, d.least, d.limit)
		}
	}
	mapping, err := claims.Compile(o.Claims)
	if err != nil {
		return nil, fmt.Errorf("identity provider %s: claims: %w", o.ID, err)
	}
	return mapping, nil
}

// Verifier verifies tokens of one provider. It is safe for concurrent use. The caller must close it.
type Verifier struct {
	o       Options
	mapping *claims.Mapping
	keys    *keySet
	memory  memory
}

// New returns a verifier. It does not contact the provider yet.
func New(o Options) (*Verifier, error) {
	mapping, err := o.check()
	if err != nil {
		return nil, err
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Audience = slices.Clone(o.Audience)
	return &Verifier{o: o, mapping: mapping, keys: newKeySet(o)}, nil
}

// Close stops the fetching of keys and waits for its end.
func (v *Verifier) Close() { v.keys.close() }

func (v *Verifier) ID() string { return v.o.ID }

func (v *Verifier) Issuer() string { return v.o.Issuer }

// Verify returns the identity and expiry of an access token, and rejects ID tokens. If the identity names a certificate, the caller must
// check that the client has it. The grants must not be modified. The error, whose reason is for the log only, wraps tenancy.ErrExpired,
// tenancy.ErrUnavailable (no keys) or tenancy.ErrUnauthenticated.
func (v *Verifier) Verify(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	return v.recallOrVerify(ctx, presented{raw: raw})
}

// VerifyIDToken is Verify for token exchange, and also accepts the official clients' ID tokens. keystoneauth usually sends access tokens.
func (v *Verifier) VerifyIDToken(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	return v.recallOrVerify(ctx, presented{raw: raw, exchange: true})
}

type presented struct {
	raw      string
	exchange bool   // ID tokens are accepted
	userInfo string // further claims as a JSON object, or ""
}

func (v *Verifier) recallOrVerify(ctx context.Context, p presented) (tenancy.Identity, time.Time, error) {
	sum := digest(p)
	if id, expires, ok := v.recall(sum); ok {
		return id, expires, nil
	}
	return v.verify(ctx, p, sum)
}

// recall returns the cached result for a token. The token must not have expired, and the provider must still have its key.
func (v *Verifier) recall(sum tokenDigest) (tenancy.Identity, time.Time, bool) {
	t, ok := v.memory.get(sum)
	if !ok || !v.keys.holds(t.key) || !v.o.Now().Before(t.expires) {
		return tenancy.Identity{}, time.Time{}, false
	}
	v.memory.recalled.Add(1)
	return t.identity, t.expires, true
}

func (v *Verifier) verify(ctx context.Context, p presented, sum tokenDigest) (tenancy.Identity, time.Time, error) {
	v.memory.verified.Add(1)
	id, expires, key, err := v.judge(ctx, p)
	switch {
	case err == nil:
		v.memory.put(sum, verified{id, expires, key, len(p.raw) + grantSize*len(id.Grants)})
		return id, expires, nil
	case errors.Is(err, tenancy.ErrExpired), errors.Is(err, tenancy.ErrUnavailable):
		err = fmt.Errorf("token of %s: %w", v.o.ID, err)
	case ctx.Err() != nil:
		err = fmt.Errorf("token of %s: %w", v.o.ID, ctx.Err())
	default:
		err = fmt.Errorf("%w: token of %s: %w", tenancy.ErrUnauthenticated, v.o.ID, err)
	}
	return tenancy.Identity{}, time.Time{}, err
}

func (v *Verifier) judge(ctx context.Context, p presented) (id tenancy.Identity, expires time.Time, key keyName, err error) {
	h, err := readHeader(p.raw)
	if err != nil {
		return id, expires, "", err
	}
	if err := h.checkType(v.o.RequireAccessType && !p.exchange); err != nil {
		return id, expires, "", err
	}
	payload, key, err := v.checkSignature(ctx, p.raw, h)
	if err != nil {
		return id, expires, "", err
	}
	o, err := readObject(payload)
	if err != nil {
		return id, expires, "", fmt.Errorf("claims: %w", err)
	}
	if !p.exchange {
		if err := v.checkAccessToken(h, payload, o); err != nil {
			return id, expires, "", err
		}
	}
	if p.userInfo != "" {
		if payload, err = withUserInfo(o, p.userInfo); err != nil {
			return id, expires, "", fmt.Errorf("UserInfo response: %w", err)
		}
	}
	id, expires, err = v.identity(payload, o)
	return id, expires, key, err
}

func (v *Verifier) checkSignature(ctx context.Context, raw string, h header) (payload json.RawMessage, key keyName, err error) {
	signature := &tokenSignature{keys: v.keys, header: h}
	token, err := gooidc.NewVerifier(v.o.Issuer, signature, &gooidc.Config{
		SupportedSigningAlgs: algorithms(),
		SkipClientIDCheck:    true, // identity checks the audience and the times, more strictly
		SkipExpiryCheck:      true,
	}).Verify(ctx, raw)
	if err != nil {
		return nil, "", cmp.Or(signature.unavailable, err)
	}
	err = token.Claims(&payload)
	return payload, signature.key, err
}

// checkURL accepts https anywhere and http on a loopback address.
func checkURL(s string) error {
	u, err := url.Parse(s)
	if err != nil {
		return err
	}
	if u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return fmt.Errorf("%q is not the plain URL of a host", s)
	}
	switch u.Scheme {
	case "https":
		return nil
	case "http":
		ip := net.ParseIP(u.Hostname())
		if u.Hostname() == "localhost" || ip != nil && ip.IsLoopback() {
			return nil
		}
		return fmt.Errorf("%q is http and not on a loopback address", s)
	}
	return fmt.Errorf("%q is not https", s)
}

// VerifyWebIdentity is Verifier.VerifyIDToken of the provider that the token names as its issuer.
func (s *Set) VerifyWebIdentity(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	if len(raw) > maxToken {
		return reject(fmt.Errorf("token has %d bytes, more than %d", len(raw), maxToken))
	}
	v, err := s.issuerOf(raw)
	if err != nil {
		return reject(err)
	}
	return v.VerifyIDToken(ctx, raw)
}
