package console

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/base/ratelimit"

	"golang.org/x/oauth2"
)

const (
	// tripTTL is how long users may take to sign in at the provider.
	tripTTL = 10 * time.Minute
	// signInWithin is how long a request may wait for the provider and the storage.
	signInWithin = 25 * time.Second
	// tripPlace ties a sealed trip to its use.
	tripPlace = "dms console sign-in 1"
)

// trip is the state that a browser carries to the provider and back, sealed so that any node can continue the sign-in.
type trip struct {
	Provider string    `json:"p"`
	State    string    `json:"s"`
	Nonce    string    `json:"n"`
	Verifier string    `json:"v"` // of PKCE
	Redirect string    `json:"u"` // as sent to the provider
	Return   string    `json:"r"` // path in the console
	At       time.Time `json:"t"`
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	p := c.chosen(query.Get("provider"))
	if p == nil && c.o.AccessKeys != nil && (query.Get("provider") == "" || query.Get("provider") == keyProvider) {
		http.Redirect(w, r, returnTo(query.Get("return")), http.StatusFound) // the application shows the form
		return
	}
	if p == nil {
		c.show(w, http.StatusBadRequest, message{Title: "Unknown identity provider",
			Text: "No identity provider with that name is configured for console sign-in."})
		return
	}
	// Set the cookie on the public host, where the provider returns the browser. Redirect only once: a proxy may change every host.
	if base, err := url.Parse(c.base(r)); err == nil && base.Host != r.Host && !query.Has("moved") {
		query.Set("moved", "1")
		http.Redirect(w, r, base.String()+loginPath+"?"+query.Encode(), http.StatusFound)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), signInWithin)
	defer cancel()
	e, err := p.discover(ctx)
	if err != nil {
		c.failed(w, r, err, Path)
		return
	}
	t := trip{
		Provider: p.ID, State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(),
		Redirect: c.base(r) + callbackPath, Return: returnTo(query.Get("return")), At: c.o.Now().UTC(),
	}
	// Lax, because the way back begins at another site.
	c.setCookie(w, signInCookie, c.sealTrip(t), tripTTL, http.SameSiteLaxMode)
	http.Redirect(w, r, p.browserURL(p.authURL(e, t), c.base(r)), http.StatusFound)
}

// chosen returns the provider with the id. Without an id, it returns the only provider.
func (c *Console) chosen(id string) *provider {
	for _, p := range c.providers {
		if p.ID == id || id == "" && len(c.providers) == 1 {
			return p
		}
	}
	return nil
}

// returnTo accepts only paths of the console. Otherwise a link could send users to another site.
func returnTo(s string) string {
	u, err := url.Parse(s)
	if err != nil || len(s) > 1024 || u.IsAbs() || u.Host != "" || u.User != nil || strings.ContainsAny(s, "\\\r\n\t") ||
		!strings.HasPrefix(u.Path, Path) || path.Clean(u.Path)+"/" != Path && !strings.HasPrefix(path.Clean(u.Path), Path) {
		return Path
	}
	switch u.Path {
	case loginPath, callbackPath, sessionPath, logoutPath:
		return Path
	}
	return (&url.URL{Path: u.Path, RawPath: u.RawPath, RawQuery: u.RawQuery, Fragment: u.Fragment}).String()
}

func (c *Console) sealTrip(t trip) string {
	plain, _ := json.Marshal(t) // strings and the present time cannot fail
	return base64.RawURLEncoding.EncodeToString(c.boxes.Append(nil, plain, []byte(tripPlace)))
}

// openTrip returns the trip in a cookie. It returns false if this service has not sealed it, or if it is too old.
func (c *Console) openTrip(text string) (t trip, ok bool) {
	if len(text) > 8<<10 {
		return t, false
	}
	box, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil {
		return t, false
	}
	plain, err := c.boxes.Open(box, []byte(tripPlace))
	if err != nil || json.Unmarshal(plain, &t) != nil {
		return trip{}, false
	}
	age := c.o.Now().Sub(t.At)
	return t, age < tripTTL && age > -time.Minute // clocks of nodes differ
}

func (c *Console) callback(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), signInWithin)
	defer cancel()
	t, ok := c.openTrip(c.cookie(r, signInCookie))
	query := r.URL.Query()
	switch {
	case !ok:
		c.reject(w, r, http.StatusBadRequest, Path, "no sign-in is in progress in this browser",
			"The sign-in timed out or was started in a different browser.")
		return
	case len(query["state"]) != 1 || subtle.ConstantTimeCompare([]byte(query.Get("state")), []byte(t.State)) != 1:
		// The cookie stays, because a link from another site must not end a sign-in.
		c.reject(w, r, http.StatusBadRequest, t.Return, "state parameter mismatch",
			"This response does not match the latest sign-in started in this browser.")
		return
	}
	c.setCookie(w, signInCookie, "", 0, http.SameSiteLaxMode)
	p := c.chosen(t.Provider)
	if p == nil {
		c.reject(w, r, http.StatusBadRequest, Path, "the provider is no longer configured", "The identity provider is no longer configured.")
		return
	}
	if iss, given := query["iss"]; given && (len(iss) != 1 || iss[0] != p.Issuer) { // RFC 9207
		c.reject(w, r, http.StatusBadRequest, t.Return, "issuer mismatch", "The response came from an unexpected identity provider.")
		return
	}
	if problem := query.Get("error"); problem != "" {
		if !errorCode.MatchString(problem) {
			problem = "unknown"
		}
		c.reject(w, r, http.StatusForbidden, t.Return, "the provider returned "+problem, "The identity provider rejected the sign-in: "+problem+".")
		return
	}
	token, err := p.exchange(ctx, ratelimit.Source(ratelimit.Peer(r.RemoteAddr)), query.Get("code"), t)
	if err == nil {
		err = c.begin(ctx, w, r, p, t, token)
	}
	if err != nil {
		c.failed(w, r, err, t.Return)
		return
	}
	http.Redirect(w, r, t.Return, http.StatusSeeOther)
}

// once rejects a reused sign-in, as some providers accept a code twice. It runs after the sign-in limit, which bounds its records.
func (c *Console) once(ctx context.Context, t trip) error {
	first, err := c.o.Sessions.Once(ctx, "state "+t.State, tripTTL+time.Minute)
	if err == nil && !first {
		err = fmt.Errorf("%w: it has been used", errRejected)
	}
	return err
}

var errorCode = regexp.MustCompile(`^[a-z_]{1,40}$`)

func (c *Console) begin(ctx context.Context, w http.ResponseWriter, r *http.Request, p *provider, t trip, token *oauth2.Token) error {
	one, id, err := c.judge(ctx, p, tenancy.Session{
		Provider: p.ID, Access: token.AccessToken, ID: oidc.IDToken(token), Refresh: token.RefreshToken,
	})
	if err != nil {
		return err
	}
	if len(id.Grants) == 0 {
		return noProject{id}
	}
	if !c.signIns.allow(id, c.o.Now()) {
		return errTooManySignIns
	}
	if err := c.once(ctx, t); err != nil {
		return err
	}
	return c.start(ctx, w, r, one, id)
}

// start stores a session and sets its cookie. It ends the browser's earlier session, so that a session never changes its owner.
func (c *Console) start(ctx context.Context, w http.ResponseWriter, r *http.Request, one tenancy.Session, id tenancy.Identity) error {
	one.Owner, one.Project = ownerOf(id), slices.Min(slices.Collect(maps.Keys(id.Grants)))
	secret, err := c.o.Sessions.Start(ctx, one)
	if err != nil {
		return err
	}
	if old := c.cookie(r, sessionCookie); old != "" {
		if err := c.o.Sessions.Stop(ctx, old); err != nil {
			c.o.Log.LogAttrs(ctx, slog.LevelWarn, "failed to delete a replaced session; it stays valid until it expires", slog.Any("err", err))
		}
	}
	// Strict keeps other sites from causing requests with this cookie, even by a link. The pages themselves need no cookie.
	c.setCookie(w, sessionCookie, secret, c.o.Sessions.End(tenancy.Session{Started: c.o.Now()}).Sub(c.o.Now()), http.SameSiteStrictMode)
	c.o.Log.LogAttrs(ctx, slog.LevelInfo, "signed in", slog.String("issuer", id.Issuer), slog.String("subject", id.Subject),
		slog.String("request_id", w.Header().Get("X-Request-Id")))
	c.record(ctx, signIn, id)
	return nil
}

// noProject means that the provider knows the person, and that no project is open to them.
type noProject struct{ who tenancy.Identity }

func (noProject) Error() string { return "the caller has no project" }

func (c *Console) reject(w http.ResponseWriter, r *http.Request, status int, back, why, sentence string) {
	if status < http.StatusInternalServerError {
		c.rejection(r.Context(), "refused", tenancy.Identity{})
	}
	c.turnAway(w, r, status, back, why, sentence)
}

func (c *Console) turnAway(w http.ResponseWriter, r *http.Request, status int, back, why, sentence string) {
	c.o.Log.LogAttrs(r.Context(), slog.LevelInfo, "sign-in refused", slog.String("cause", why), slog.String("request_id", w.Header().Get("X-Request-Id")))
	c.show(w, status, message{Title: "You are not signed in", Text: sentence, Again: loginPath + "?" + url.Values{"return": {back}}.Encode()})
}

func (c *Console) failed(w http.ResponseWriter, r *http.Request, err error, back string) {
	why := fmt.Sprint(err)
	none, nothing := errors.AsType[noProject](err)
	switch {
	case nothing:
		c.rejection(r.Context(), "no_project", none.who)
		c.turnAway(w, r, http.StatusForbidden, back, why, "Your account has no access to any project. Contact the service operator.")
	case errors.Is(err, errTooManySignIns):
		w.Header().Set("Retry-After", "60")
		c.reject(w, r, http.StatusTooManyRequests, back, why, "There have been too many sign-ins. Try again in a minute.")
	case errors.Is(err, tenancy.ErrUnauthenticated):
		c.reject(w, r, http.StatusForbidden, back, why, "This service rejected the identity provider's token. The service log has the reason under the request ID below.")
	case errors.Is(err, errRejected), errors.Is(err, tenancy.ErrExpired):
		c.reject(w, r, http.StatusForbidden, back, why, "The identity provider's response is invalid.")
	default:
		w.Header().Set("Retry-After", "5")
		c.reject(w, r, http.StatusServiceUnavailable, back, why, "The identity provider or this service is temporarily unavailable.")
	}
}
