package console

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"dms/tenancy/auth/accesskey"
	"dms/tenancy/auth/oidc"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"
)

type Provider struct {
	ID     string // as tokens and clients of the API know it
	Name   string // for display; empty means the ID
	Issuer string // exact
	// ClientID and Secret are those of the console at the provider. Without a secret, only PKCE protects it.
	ClientID string
	Secret   Secret
	Scopes   []string // beside openid; nil means profile and offline_access, if it offers them
	// UserInfo adds the claims of the UserInfo endpoint to the ID token, if that token identifies the user.
	UserInfo bool
	// SkipConsent requests offline_access without prompt=consent.
	SkipConsent bool
	SignOut     SignOutMode
	// Embedded means that this service serves the provider, so a browser reaches it at the same address as the console.
	Embedded bool
	// Client calls the provider. It must limit what it reads, and follow no redirects.
	Client *http.Client
}

// Secret is a client secret. Logs and formatted output do not show it.
type Secret = accesskey.Secret

const discoverAfter = time.Hour

// maxExchanges is half of the connections of oidc.NewTransport. Any client can start a code exchange, so renewals need the rest.
const maxExchanges = 4

var sourceSeed = maphash.MakeSeed()

type provider struct {
	Provider
	now func() time.Time

	known     atomic.Pointer[endpoints]
	discovery singleflight.Group
	exchanges *semaphore.Weighted
	turns     [1024]*semaphore.Weighted // by the hash of a client's address: one exchange at a time
}

type endpoints struct {
	auth     oauth2.Endpoint
	verifier *gooidc.IDTokenVerifier
	signOut  string   // "" if it has none
	userInfo string   // "" if it has none
	scopes   []string // nil if the provider lists none
	entra    bool     // it is Microsoft Entra ID
	fetched  time.Time
}

var errProvider = errors.New("the identity provider")

// discover returns the provider's endpoints, or the earlier ones if it is down. Concurrent callers share one uncancellable request.
func (p *provider) discover(ctx context.Context) (*endpoints, error) {
	if known := p.known.Load(); known != nil && p.now().Sub(known.fetched) < discoverAfter {
		return known, nil
	}
	_, err, _ := p.discovery.Do("", func() (any, error) { return nil, p.fetchEndpoints(context.WithoutCancel(ctx)) })
	if known := p.known.Load(); known != nil {
		return known, nil
	}
	return nil, fmt.Errorf("discovery of identity provider %s: %w", p.ID, err)
}

func (p *provider) fetchEndpoints(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, signInWithin)
	defer cancel()
	found, err := gooidc.NewProvider(gooidc.ClientContext(ctx, p.Client), p.Issuer)
	if err != nil {
		return err
	}
	var more struct {
		SignOut string   `json:"end_session_endpoint"`
		Methods []string `json:"token_endpoint_auth_methods_supported"`
		Scopes  []string `json:"scopes_supported"`
		Cloud   any      `json:"cloud_instance_name"`
	}
	if err := found.Claims(&more); err != nil {
		return err
	}
	e := &endpoints{
		auth: found.Endpoint(), signOut: more.SignOut, userInfo: found.UserInfoEndpoint(), scopes: more.Scopes, entra: more.Cloud != nil,
		verifier: found.Verifier(&gooidc.Config{ClientID: p.ClientID, Now: p.now}), fetched: p.now(),
	}
	for _, u := range []string{e.auth.AuthURL, e.auth.TokenURL, e.signOut} {
		if err := oidc.CheckEndpoint(u); u != "" && err != nil {
			return err
		}
	}
	// By default the library tries one style after the other. That could use up the code.
	e.auth.AuthStyle = oauth2.AuthStyleInParams
	if p.Secret != "" && (len(more.Methods) == 0 || slices.Contains(more.Methods, "client_secret_basic")) {
		e.auth.AuthStyle = oauth2.AuthStyleInHeader
	}
	p.known.Store(e)
	return nil
}

func (p *provider) config(e *endpoints, redirect string) *oauth2.Config {
	return &oauth2.Config{
		ClientID: p.ClientID, ClientSecret: string(p.Secret), Endpoint: e.auth, RedirectURL: redirect, Scopes: oidc.Scopes(p.Scopes, e.scopes),
	}
}

// browserURL returns the URL of one of the provider's endpoints for a browser that reaches the console at base.
func (p *provider) browserURL(endpoint, base string) string {
	if u, err := url.Parse(endpoint); err == nil && u.Host != "" && p.Embedded {
		return base + u.RequestURI()
	}
	return endpoint
}

func (p *provider) authURL(e *endpoints, t trip) string {
	o := []oauth2.AuthCodeOption{gooidc.Nonce(t.Nonce), oauth2.S256ChallengeOption(t.Verifier)}
	if e.scopes != nil && !slices.Contains(e.scopes, gooidc.ScopeOfflineAccess) {
		o = append(o, oauth2.AccessTypeOffline) // Google needs this, and others ignore it
	}
	config := p.config(e, t.Redirect)
	// OpenID Connect Core 1.0, section 11, requires the prompt. Entra ID does not need it, and would ask for an
	// administrator's approval at every sign-in if users cannot consent.
	if slices.Contains(config.Scopes, gooidc.ScopeOfflineAccess) && !p.SkipConsent && !e.entra {
		o = append(o, oauth2.SetAuthURLParam("prompt", "consent"))
	}
	return config.AuthCodeURL(t.State, o...)
}

// exchange redeems a code and checks that the tokens belong to this sign-in. Only a rejection wraps errRejected.
func (p *provider) exchange(ctx context.Context, source netip.Prefix, code string, t trip) (*oauth2.Token, error) {
	turn := p.turns[maphash.Comparable(sourceSeed, source)%uint64(len(p.turns))]
	for _, slots := range []*semaphore.Weighted{turn, p.exchanges} {
		if err := slots.Acquire(ctx, 1); err != nil {
			return nil, fmt.Errorf("wait for other sign-ins: %w", err)
		}
		defer slots.Release(1)
	}
	e, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	ctx = gooidc.ClientContext(ctx, p.Client)
	token, err := p.config(e, t.Redirect).Exchange(ctx, code, oauth2.VerifierOption(t.Verifier))
	if err != nil {
		return nil, rejection(err)
	}
	id, err := p.checkID(ctx, e, token)
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(t.Nonce)) != 1 {
		return nil, fmt.Errorf("%w: the ID token belongs to a different sign-in", errRejected)
	}
	return token, nil
}

var errRejected = errors.New("sign-in refused")

// checkID checks the ID token, and that the access token belongs to it.
func (p *provider) checkID(ctx context.Context, e *endpoints, token *oauth2.Token) (*gooidc.IDToken, error) {
	raw := oidc.IDToken(token)
	if raw == "" {
		return nil, fmt.Errorf("%w: the provider returned no ID token", errRejected)
	}
	id, err := e.verifier.Verify(ctx, raw)
	if err != nil {
		if ctx.Err() != nil {
			return nil, err
		}
		return nil, fmt.Errorf("%w: %w", errRejected, err)
	}
	if id.AccessTokenHash != "" {
		if err := id.VerifyAccessToken(token.AccessToken); err != nil {
			return nil, fmt.Errorf("%w: %w", errRejected, err)
		}
	}
	return id, nil
}

func (p *provider) refresh(ctx context.Context, refresh string) (*oauth2.Token, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	ctx = gooidc.ClientContext(ctx, p.Client)
	token, err := p.config(e, "").TokenSource(ctx, &oauth2.Token{RefreshToken: refresh}).Token()
	if err != nil {
		return nil, rejection(err)
	}
	if oidc.IDToken(token) != "" {
		if _, err := p.checkID(ctx, e, token); err != nil {
			return nil, err
		}
	}
	return token, nil
}

// rejection distinguishes a rejection by the provider from other errors.
func rejection(err error) error {
	if r, ok := errors.AsType[*oauth2.RetrieveError](err); ok && r.Response != nil && oidc.IsRejection(r.Response.StatusCode) {
		// The error has only the code, because the whole response may contain tokens.
		return fmt.Errorf("%w: %w answers %d %.64q", errRejected, errProvider, r.Response.StatusCode, r.ErrorCode)
	}
	return fmt.Errorf("ask %w: %w", errProvider, err)
}

// fetchUserInfo returns the response of the UserInfo endpoint (OpenID Connect Core 1.0, section 5.3). The verifier checks its
// contents. If a retry cannot help, the error wraps errRejected.
func (p *provider) fetchUserInfo(ctx context.Context, accessToken string) (string, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	if err := oidc.CheckEndpoint(e.userInfo); err != nil {
		return "", fmt.Errorf("%w: userinfo_endpoint: %w", errRejected, err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, e.userInfo, nil)
	if err != nil {
		return "", err
	}
	r.Header.Set("Authorization", "Bearer "+accessToken)
	r.Header.Set("Accept", "application/json")
	response, err := p.Client.Do(r)
	if err != nil {
		return "", fmt.Errorf("request UserInfo: %w", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, oidc.MaxUserInfo+1))
	switch {
	case oidc.IsRejection(response.StatusCode):
		return "", fmt.Errorf("%w: the UserInfo endpoint returned status %d", errRejected, response.StatusCode)
	case response.StatusCode != http.StatusOK:
		return "", fmt.Errorf("the UserInfo endpoint returned status %d", response.StatusCode)
	case err != nil:
		return "", fmt.Errorf("read UserInfo: %w", err)
	case len(body) == 0:
		return "", fmt.Errorf("%w: the UserInfo response is empty", errRejected)
	}
	return string(body), nil
}
