package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"dms/tenancy/auth/oidc"
	"dms/tenancy/base/tick"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/spf13/cobra"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// pollFailures is the number of transient errors after which the device flow gives up.
const pollFailures = 5

type loginProvider struct {
	ID, Issuer string
	ClientID   string `json:"client_id"`
	Scopes     []string
}

// findProvider returns the provider with the ID, or the only one if id is empty.
func (p profile) findProvider(ctx context.Context, c *http.Client, id string) (loginProvider, error) {
	var list struct {
		All []loginProvider `json:"identity_providers"`
	}
	if _, err := p.callService(ctx, c, "/.well-known/dms-login", nil, &list); err != nil {
		return loginProvider{}, fmt.Errorf("list identity providers: %w", err)
	}
	var ids []string
	for _, provider := range list.All {
		ids = append(ids, provider.ID)
	}
	switch i := slices.Index(ids, id); {
	case len(ids) == 0:
		return loginProvider{}, errors.New(`the service has no identity provider with a "cli" client; use --access-key or --token-file`)
	case i >= 0:
		return list.All[i], nil
	case id == "" && len(ids) == 1:
		return list.All[0], nil
	}
	return loginProvider{}, Usage(fmt.Sprintf("--provider must be one of %q", ids))
}

// discover returns a sign-in without tokens, and the configuration for the device flow.
func (l loginProvider) discover(ctx context.Context) (*oidcLogin, *oauth2.Config, error) {
	if err := oidc.CheckEndpoint(l.Issuer); err != nil {
		return nil, nil, err
	}
	found, err := gooidc.NewProvider(ctx, l.Issuer)
	if err != nil {
		return nil, nil, withCAHint(err)
	}
	var more struct {
		Scopes     []string `json:"scopes_supported"`
		Revocation string   `json:"revocation_endpoint"`
	}
	if err := found.Claims(&more); err != nil {
		return nil, nil, err
	}
	e := found.Endpoint()
	if e.DeviceAuthURL == "" {
		return nil, nil, errors.New("the device flow is not supported or not enabled; use --access-key or --token-file")
	}
	if err := cmp.Or(oidc.CheckEndpoint(e.DeviceAuthURL), oidc.CheckEndpoint(e.TokenURL)); err != nil {
		return nil, nil, err
	}
	login := &oidcLogin{Provider: l.ID, ClientID: l.ClientID, TokenURL: e.TokenURL}
	if oidc.CheckEndpoint(more.Revocation) == nil {
		login.RevocationURL = more.Revocation
	}
	config := login.config()
	config.Endpoint.DeviceAuthURL, config.Scopes = e.DeviceAuthURL, oidc.Scopes(l.Scopes, more.Scopes)
	return login, config, nil
}

// deviceFlow shows a code and waits until the user has approved it in a browser (RFC 8628).
func deviceFlow(ctx context.Context, cmd *cobra.Command, config *oauth2.Config) (*oauth2.Token, error) {
	code, err := config.DeviceAuth(ctx)
	if err != nil {
		return nil, providerError(err)
	}
	if code.Interval < 0 || code.Interval > 3600 || code.DeviceCode == "" {
		return nil, errors.New("the device authorization response is invalid")
	}
	cmd.PrintErrf("To sign in, open this page in a browser:\n\n  %s\n\nand enter or confirm the code %s\n",
		Plain(cmp.Or(code.VerificationURIComplete, code.VerificationURI)), Plain(code.UserCode))
	if code.VerificationURIComplete != "" && code.VerificationURI != "" {
		cmd.PrintErrf("You can also enter the code at %s\n", Plain(code.VerificationURI))
	}
	return pollForToken(ctx, config, code)
}

// pollForToken replaces oauth2's DeviceAccessToken, which loses the interval that slow_down has set when a poll fails.
func pollForToken(ctx context.Context, config *oauth2.Config, code *oauth2.DeviceAuthResponse) (*oauth2.Token, error) {
	expired := errors.New(`the code has expired; run "dms login" again`)
	if !code.Expiry.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, code.Expiry, expired)
		defer cancel()
	}
	poll := clientcredentials.Config{ // sends a single token request of any grant type
		ClientID: config.ClientID, TokenURL: config.Endpoint.TokenURL, AuthStyle: config.Endpoint.AuthStyle, Scopes: config.Scopes,
		EndpointParams: url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:device_code"}, "device_code": {code.DeviceCode}},
	}
	for interval, failures := time.Duration(cmp.Or(code.Interval, 5))*time.Second, 0; ; {
		if !tick.Sleep(ctx, interval) {
			return nil, context.Cause(ctx)
		}
		token, err := poll.Token(ctx)
		var reason string
		if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
			reason = rejected.ErrorCode
		}
		switch {
		case err == nil:
			return token, nil
		case ctx.Err() != nil, reason == "authorization_pending":
		case reason == "slow_down":
			interval += 5 * time.Second
		case reason == "expired_token":
			return nil, expired
		case isRejection(err), failures+1 == pollFailures:
			return nil, providerError(err)
		default: // section 3.5 requires slower polling after a failure
			interval, failures = 2*interval, failures+1
		}
	}
}

func (p *profile) loginWithDeviceFlow(cmd *cobra.Command, c *http.Client, providerID string) error {
	provider, err := p.findProvider(cmd.Context(), c, providerID)
	if err != nil {
		return err
	}
	ctx := providerContext(cmd.Context(), c)
	var config *oauth2.Config
	var token *oauth2.Token
	if p.OIDC, config, err = provider.discover(ctx); err == nil {
		token, err = deviceFlow(ctx, cmd, config)
	}
	if err != nil {
		return fmt.Errorf("sign-in at %s failed: %w", provider.Issuer, err)
	}
	projects, err := p.projectsOf(ctx, c, token.AccessToken)
	if hasStatus(err, http.StatusUnauthorized) && oidc.IDToken(token) != "" {
		// The access token is opaque, or for another audience.
		p.OIDC.Exchange = true
		var unscoped string
		if unscoped, err = p.exchange(ctx, c, oidc.IDToken(token), false); err == nil {
			projects, err = p.projectsOf(ctx, c, unscoped)
		}
	}
	if err != nil {
		return err
	}
	if err := p.selectProject(cmd, projects); err != nil {
		return err
	}
	if token.RefreshToken == "" {
		cmd.PrintErrln(`warning: the identity provider issued no refresh token; run "dms login" again when the token expires`)
	}
	return p.accept(ctx, c, token)
}
