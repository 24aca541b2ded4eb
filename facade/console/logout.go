package console

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"dms/tenancy"
)

// SignOutMode is the form of the request to a provider's sign-out endpoint. The default posts the ID token. No mode puts that
// token in a URL: it can be exchanged for a DMS token until it expires, and would stay in the browser's history.
type SignOutMode string

const (
	// SignOutGET redirects the browser to the endpoint, and asks the provider to send it back.
	SignOutGET SignOutMode = "get"
	// SignOutGETNoReturn is for providers that reject post_logout_redirect_uri without id_token_hint.
	SignOutGETNoReturn SignOutMode = "get_no_return"
)

// leaveWithin is how long the browser may take between signing out here and at the provider.
const leaveWithin = time.Minute

// leave returns where the browser signs out at the provider, or nil. The provider needs the ID token, but URLs are logged, so the token is
// kept in a separate session that cannot be used to sign in.
func (c *Console) leave(ctx context.Context, w http.ResponseWriter, r *http.Request, one tenancy.Session) *string {
	p, to := c.signOutAt(ctx, one)
	if to == "" {
		return nil
	}
	switch p.SignOut {
	case SignOutGET:
		return signOutURL(p.browserURL(to, c.base(r)), p.ClientID, c.base(r)+Path)
	case SignOutGETNoReturn:
		return signOutURL(p.browserURL(to, c.base(r)), p.ClientID, "")
	}
	secret, err := c.o.Sessions.Start(ctx, tenancy.Session{Provider: one.Provider, ID: one.ID, Owner: one.Owner, Project: one.Project})
	if err != nil {
		c.o.Log.LogAttrs(ctx, slog.LevelWarn, "provider sign-out failed; the user stays signed in at the identity provider", slog.Any("err", err))
		return nil
	}
	c.setCookie(w, logoutCookie, secret, leaveWithin, http.SameSiteStrictMode)
	return new(c.base(r) + logoutPath)
}

// signOutURL returns a sign-out request without the ID token, or nil. The provider may ask the user to confirm it.
func signOutURL(endpoint, clientID, back string) *string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil
	}
	query := u.Query()
	query.Set("client_id", clientID)
	if back != "" {
		query.Set("post_logout_redirect_uri", back)
		query.Set("logout_uri", back) // Amazon Cognito's name for it
	}
	u.RawQuery = query.Encode()
	return new(u.String())
}

// signOutAt returns the provider of the session, and its URL for signing out, or "".
func (c *Console) signOutAt(ctx context.Context, one tenancy.Session) (*provider, string) {
	p := c.chosen(one.Provider)
	if p == nil {
		return nil, ""
	}
	e, err := p.discover(ctx)
	if err != nil {
		return p, ""
	}
	return p, e.signOut
}

// logout returns a page that posts the ID token to the provider, which redirects back (OpenID Connect RP-Initiated Logout 1.0).
func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), signInWithin)
	defer cancel()
	secret := c.cookie(r, logoutCookie)
	c.setCookie(w, logoutCookie, "", 0, http.SameSiteStrictMode)
	one, err := c.o.Sessions.Find(ctx, secret)
	if err == nil {
		err = c.o.Sessions.Stop(ctx, secret)
	}
	var p *provider
	to := ""
	if err == nil {
		p, to = c.signOutAt(ctx, one)
	}
	if to == "" {
		http.Redirect(w, r, Path, http.StatusSeeOther)
		return
	}
	c.show(w, http.StatusOK, message{
		Title: "You are signing out", Text: "You have signed out of the console and are being signed out of your identity provider.",
		Post: p.browserURL(to, c.base(r)), Fields: map[string]string{
			"id_token_hint": one.ID, "client_id": p.ClientID, "post_logout_redirect_uri": c.base(r) + Path,
		},
	})
}
