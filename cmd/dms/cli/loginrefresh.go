package cli

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dms/tenancy/auth/oidc"

	"github.com/spf13/cobra"
	"golang.org/x/oauth2"
)

const (
	providerTimeout = 30 * time.Second
	// refreshMargin is how long before its expiry a token is refreshed, at most half its lifetime. It exceeds the longest poll.
	refreshMargin = 2 * time.Minute
	// maxTokenLifetime is that of DMS tokens.
	maxTokenLifetime = 24 * time.Hour
	// assumedLifetime applies to a token whose lifetime is unknown.
	assumedLifetime = 5 * time.Minute
)

type oidcLogin struct {
	Provider      string `yaml:"provider"`
	ClientID      string `yaml:"client_id"`
	TokenURL      string `yaml:"token_url"`
	RevocationURL string `yaml:"revocation_url,omitempty"`
	// Exchange means that Token is a DMS token for the ID token, and not the provider's access token.
	Exchange     bool      `yaml:"exchange,omitempty"`
	Token        string    `yaml:"token"`
	RefreshToken string    `yaml:"refresh_token,omitempty"`
	RefreshAt    time.Time `yaml:"refresh_at"`
	ExpiresAt    time.Time `yaml:"expires_at"`
}

func (l *oidcLogin) config() *oauth2.Config {
	return &oauth2.Config{ClientID: l.ClientID, Endpoint: oauth2.Endpoint{TokenURL: l.TokenURL, AuthStyle: oauth2.AuthStyleInParams}}
}

// providerClient trusts the same CAs as c. It follows no redirects, which would forward tokens.
func providerClient(c *http.Client) *http.Client {
	return &http.Client{Transport: c.Transport, Timeout: providerTimeout, CheckRedirect: NoRedirect}
}

// providerContext makes the OAuth libraries use providerClient.
func providerContext(ctx context.Context, c *http.Client) context.Context {
	return context.WithValue(ctx, oauth2.HTTPClient, providerClient(c))
}

// isRejection reports whether the provider returned an error that a retry will not fix.
func isRejection(err error) bool {
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	return ok && oidc.IsRejection(e.Response.StatusCode)
}

// providerError leaves out the body of the response, which could contain tokens.
func providerError(err error) error {
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return fmt.Errorf("the identity provider returned %d %.300s", e.Response.StatusCode, strings.TrimSpace(e.ErrorCode+" "+e.ErrorDescription))
	}
	return err
}

// lifetimeOf returns exp minus iat of a JWT, which does not depend on the local clock, or 0.
func lifetimeOf(jwt string) time.Duration {
	_, rest, _ := strings.Cut(jwt, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	var claims struct{ Exp, Iat float64 }
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Iat == 0 {
		return 0
	}
	return time.Duration(max(claims.Exp-claims.Iat, 0)) * time.Second
}

// accept stores the provider's response in p.OIDC. It stores the refresh token even if it fails, because the old one may be spent.
func (p profile) accept(ctx context.Context, c *http.Client, t *oauth2.Token) (err error) {
	l, now := p.OIDC, time.Now()
	l.RefreshToken = cmp.Or(t.RefreshToken, l.RefreshToken)
	token, lifetime := t.AccessToken, cmp.Or(max(t.Expiry.Sub(now), 0), lifetimeOf(t.AccessToken))
	if l.Exchange {
		if oidc.IDToken(t) == "" {
			return errors.New("the identity provider returned no ID token")
		}
		if token, err = p.exchange(ctx, c, oidc.IDToken(t), true); err != nil {
			return err
		}
		lifetime = min(lifetimeOf(oidc.IDToken(t)), maxTokenLifetime) // a DMS token does not outlive the ID token
	}
	lifetime = cmp.Or(lifetime, assumedLifetime)
	l.Token, l.ExpiresAt = token, now.Add(lifetime).UTC()
	l.RefreshAt = l.ExpiresAt.Add(-min(refreshMargin, lifetime/2))
	return nil
}

// refreshingSource returns the profile's token, and refreshes it before it expires.
func (p profile) refreshingSource(c *http.Client) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		l := p.OIDC
		if time.Now().Before(l.RefreshAt) {
			return l.Token, nil
		}
		err := p.refresh(ctx, c)
		if err != nil && time.Now().Before(l.ExpiresAt) {
			l.RefreshAt, err = time.Now().Add(time.Until(l.ExpiresAt)/2), nil // the token is still valid; retry later
		}
		if err != nil {
			return "", err
		}
		return l.Token, nil
	}
}

// refresh updates p.OIDC and the saved profile. Many providers revoke a sign-in whose refresh token is used twice, so it holds
// the lock on the profiles, and first checks whether another process has already refreshed the token.
func (p profile) refresh(ctx context.Context, c *http.Client) error {
	l := p.OIDC
	again := fmt.Sprintf(`run "dms login %s"`, p.name)
	var failed error
	err := updateProfiles(ctx, func(all *profiles) error {
		saved := all.All[p.name]
		if saved.OIDC == nil || saved.Endpoint != p.Endpoint || saved.Project != p.Project {
			return fmt.Errorf("profile %q was deleted or replaced while this command was running", p.name)
		}
		if *l = *saved.OIDC; time.Now().Before(l.RefreshAt) {
			return nil
		}
		if l.RefreshToken == "" {
			return errors.New("the sign-in has expired; " + again)
		}
		token, err := l.renew(ctx, c)
		if isRejection(err) {
			return fmt.Errorf("the sign-in has expired or was revoked (%w); %s", providerError(err), again)
		} else if err != nil {
			return fmt.Errorf("refresh the token: %w", providerError(err))
		}
		failed = p.accept(ctx, c, token)
		*saved.OIDC = *l
		return nil
	})
	return cmp.Or(err, failed)
}

// revokeReplaced revokes the refresh token of the saved profile that p is about to replace. RFC 7009 lets a provider revoke related
// tokens too, so it then tests the new refresh token, and signs in once more if necessary.
func (p *profile) revokeReplaced(cmd *cobra.Command, name string) error {
	all, err := readProfiles()
	old, l := all.All[name], p.OIDC
	if err != nil || old.OIDC == nil || old.OIDC.RevocationURL == "" || l != nil && l.RefreshToken == old.OIDC.RefreshToken {
		return err
	}
	if err := old.revoke(cmd.Context()); err != nil {
		cmd.PrintErrln(Plain(fmt.Sprintf("warning: the refresh token of the previous sign-in was not revoked: %v", err)))
		return nil
	}
	if l == nil || l.RefreshToken == "" || l.TokenURL != old.OIDC.TokenURL {
		return nil
	}
	c, err := p.httpClient()
	if err != nil {
		return err
	}
	switch token, err := l.renew(cmd.Context(), c); {
	case isRejection(err):
		cmd.PrintErrln("The identity provider revoked the new sign-in together with the previous one.")
		return p.loginWithDeviceFlow(cmd, c, l.Provider)
	case err == nil:
		_ = p.accept(cmd.Context(), c, token) // after an error, the token of the sign-in stays in use
	}
	return nil
}

// renew uses the refresh token. It ignores interrupts, which would lose the next refresh token.
func (l *oidcLogin) renew(ctx context.Context, c *http.Client) (*oauth2.Token, error) {
	return l.config().TokenSource(providerContext(context.WithoutCancel(ctx), c), &oauth2.Token{RefreshToken: l.RefreshToken}).Token()
}

// revoke asks the provider to revoke the profile's refresh token (RFC 7009), if there is one.
func (p profile) revoke(ctx context.Context) error {
	l := p.OIDC
	if l == nil || l.RefreshToken == "" {
		return nil
	}
	if l.RevocationURL == "" {
		return errors.New("the identity provider has no revocation endpoint")
	}
	c, err := p.httpClient()
	if err != nil {
		return err
	}
	form := url.Values{"token": {l.RefreshToken}, "token_type_hint": {"refresh_token"}, "client_id": {l.ClientID}}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, l.RevocationURL, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := providerClient(c).Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // not read
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the identity provider returned %d", response.StatusCode)
	}
	return nil
}
