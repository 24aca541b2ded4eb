// Package console serves the web console: the built application, and signing in and out. For all
// else, the pages call the public API, which accepts the cookie of the console's session.
//
// The browser never has a token. It has the secret of a session. The tokens of the session are
// stored encrypted, and every node can use them.
package console

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/base/seal"

	"golang.org/x/sync/semaphore"
)

const Path = "/console/"

// Paths that are no files of the application.
const (
	loginPath    = Path + "login"    // GET ?provider=ID&return=/console/...: goes to the provider
	callbackPath = Path + "callback" // GET: the provider sends the browser back here
	sessionPath  = Path + "session"  // GET returns the signed-in user, POST signs in with an access key, DELETE signs out
	logoutPath   = Path + "logout"   // GET: continues to sign out at the provider
)

// Sessions keeps the sessions, for all nodes.
type Sessions interface {
	// Start returns the secret that finds the session.
	Start(context.Context, tenancy.Session) (secret string, err error)
	// Find returns an error that wraps tenancy.ErrNoSession or tenancy.ErrUnavailable.
	Find(ctx context.Context, secret string) (tenancy.Session, error)
	// Use records that the session is used, so that it does not expire.
	Use(ctx context.Context, secret string, one tenancy.Session)
	// Change replaces the session by the result of f, which may be called several times.
	Change(ctx context.Context, secret string, f func(tenancy.Session) (tenancy.Session, error)) (tenancy.Session, error)
	Stop(ctx context.Context, secret string) error
	// Once reports whether this is the first call with the name.
	Once(ctx context.Context, name string, ttl time.Duration) (first bool, err error)
	// Idle returns when the session expires if it is not used, and End when it expires in any case.
	Idle(tenancy.Session) time.Time
	End(tenancy.Session) time.Time
}

// Tokens verifies tokens. Its errors wrap tenancy.ErrExpired, tenancy.ErrUnauthenticated or tenancy.ErrUnavailable.
type Tokens interface {
	VerifyToken(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
	VerifyIDToken(ctx context.Context, provider, token string) (tenancy.Identity, time.Time, error)
	// VerifyWithUserInfo is VerifyIDToken with the further claims of a UserInfo response.
	VerifyWithUserInfo(ctx context.Context, provider, token, userInfo string) (tenancy.Identity, time.Time, error)
}

type Options struct {
	// Providers are the identity providers with which users can sign in.
	Providers []Provider
	// AccessKeys, if set, enables sign-in with an access key.
	AccessKeys AccessKeys
	Sessions   Sessions
	Tokens     Tokens
	// Trail, if set, records sign-ins and sign-outs.
	Trail Trail
	// Sealing has the keys for the state that a browser carries to the provider and back. All nodes need the same.
	Sealing []seal.Key
	// BaseURL is where browsers find the service, as a scheme and a host. Empty means the host of each request.
	BaseURL string
	// Secure means that browsers always use TLS. Otherwise cookies are unprotected, and only this machine should reach the service.
	Secure bool
	// Instance makes cookie names differ from those of other services on the host. It may be empty, and is the same on all nodes.
	Instance string
	// ProjectName, if set, returns a project's display name, or "".
	ProjectName func(tenancy.ProjectID) string
	// Files is the built application. nil means the one in the program.
	Files fs.FS
	Log   *slog.Logger
	Now   func() time.Time // nil means time.Now
}

var instanceName = regexp.MustCompile(`^[a-z0-9]{0,32}$`)

// Console serves browsers. Several goroutines may use it. It needs no Close.
type Console struct {
	o         Options
	providers []*provider
	boxes     *seal.Sealer
	app       *application
	foreign   *http.CrossOriginProtection

	signIns signInCounter
}

// New creates the console. It does not call the providers.
func New(o Options) (*Console, error) {
	if o.Sessions == nil || o.Tokens == nil || o.Log == nil {
		return nil, errors.New("console: a required option is missing")
	}
	if u, err := url.Parse(o.BaseURL); err != nil || o.BaseURL != "" && (u.Host == "" || u.Path != "") {
		return nil, fmt.Errorf("console: %q is not a scheme and a host", o.BaseURL)
	}
	if !instanceName.MatchString(o.Instance) {
		return nil, fmt.Errorf("console: %q cannot be part of a cookie's name", o.Instance)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.ProjectName == nil {
		o.ProjectName = func(tenancy.ProjectID) string { return "" }
	}
	if o.Files == nil {
		o.Files, _ = fs.Sub(dist, "dist") // the name is valid
	}
	o.Log = o.Log.With(slog.String("component", "console"))
	c := &Console{o: o, foreign: http.NewCrossOriginProtection()}
	if o.BaseURL != "" { // whatever host a proxy writes
		if err := c.foreign.AddTrustedOrigin(o.BaseURL); err != nil {
			return nil, fmt.Errorf("console: %w", err)
		}
	}
	var err error
	if c.boxes, err = seal.New(o.Sealing); err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	if c.app, err = newApplication(o.Files); err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	ids := make(map[string]bool)
	for _, p := range o.Providers {
		if p.ID == "" || p.Issuer == "" || p.ClientID == "" || p.Client == nil || ids[p.ID] {
			return nil, fmt.Errorf("console: identity provider %q is incomplete or duplicated", p.ID)
		}
		ids[p.ID] = true
		one := &provider{Provider: p, now: o.Now, exchanges: semaphore.NewWeighted(maxExchanges)}
		for i := range one.turns {
			one.turns[i] = semaphore.NewWeighted(1)
		}
		c.providers = append(c.providers, one)
	}
	return c, nil
}

// Route returns the pattern that a path belongs to, for logs and metrics.
func (c *Console) Route(path string) string {
	switch path {
	case loginPath, callbackPath, sessionPath, logoutPath:
		return path
	}
	if strings.HasPrefix(path, Path+assets) {
		return Path + assets + "*"
	}
	return Path + "*"
}

func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.head(w)
	switch r.URL.Path {
	case loginPath:
		c.only(w, r, http.MethodGet, c.login)
	case callbackPath:
		c.only(w, r, http.MethodGet, c.callback)
	case logoutPath:
		c.only(w, r, http.MethodGet, c.logout)
	case sessionPath:
		switch changes := r.Method == http.MethodDelete || r.Method == http.MethodPost && c.o.AccessKeys != nil; {
		case changes && c.foreign.Check(r) != nil:
			c.problem(w, http.StatusForbidden, "foreign_origin", "cross-site request rejected", nil)
		case r.Method == http.MethodDelete:
			c.signOut(w, r)
		case c.o.AccessKeys == nil:
			c.only(w, r, http.MethodGet, c.showSession, http.MethodDelete)
		case r.Method == http.MethodPost:
			c.signInWithKey(w, r)
		default:
			c.only(w, r, http.MethodGet, c.showSession, http.MethodDelete, http.MethodPost)
		}
	default:
		c.only(w, r, http.MethodGet, c.file, http.MethodHead)
	}
}

// only calls h for one method, and rejects all others. The others that it names are listed in the
// response. HEAD is served like GET if it is the first of them.
func (c *Console) only(w http.ResponseWriter, r *http.Request, method string, h http.HandlerFunc, others ...string) {
	if r.Method == method || r.Method == http.MethodHead && len(others) > 0 && others[0] == http.MethodHead {
		h(w, r)
		return
	}
	w.Header().Set("Allow", strings.Join(append([]string{method}, others...), ", "))
	c.problem(w, http.StatusMethodNotAllowed, "method_not_allowed", "method not allowed for this URL", nil)
}

// base returns the scheme and the host of this service, as the browser sees them.
func (c *Console) base(r *http.Request) string {
	if c.o.BaseURL != "" {
		return c.o.BaseURL
	}
	if r.TLS != nil {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// head sets the headers of every response. Pages have a policy of their own.
func (c *Console) head(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Permissions-Policy", "camera=(), geolocation=(), microphone=(), payment=(), usb=()")
	h.Set("Cache-Control", "no-store")
	if c.o.Secure {
		h.Set("Strict-Transport-Security", "max-age=31536000")
	}
}

// policy lets a page use this service, and scripts and styles with the nonce of this response. It
// returns the nonce. Component libraries need it, because they add style sheets at run time.
func policy(w http.ResponseWriter) (nonce string) {
	nonce = rand.Text()
	w.Header().Set("Content-Security-Policy", "default-src 'none'; script-src 'self' 'nonce-"+nonce+"'; style-src 'self' 'nonce-"+nonce+"'; "+
		"font-src 'self' data:; img-src 'self' data:; connect-src 'self'; manifest-src 'self'; "+
		"base-uri 'none'; form-action 'self'; frame-ancestors 'none'")
	return nonce
}

func answer(w http.ResponseWriter, status int, kind string, v any) {
	body, err := json.Marshal(v)
	if err != nil { // of types that are all ours
		status, body = http.StatusInternalServerError, []byte("{}")
	}
	_ = middleware.WriteBody(w, status, kind, body) // the client may have disconnected
}

// problem writes an RFC 9457 error. more has additional fields.
func (c *Console) problem(w http.ResponseWriter, status int, code, detail string, more map[string]any) {
	body := map[string]any{
		"type": "about:blank", "title": http.StatusText(status), "status": status,
		"detail": detail, "code": code, "request_id": w.Header().Get("X-Request-Id"),
	}
	maps.Copy(body, more)
	answer(w, status, "application/problem+json", body)
}

func (c *Console) unavailable(ctx context.Context, w http.ResponseWriter, failure string, err error, detail string) {
	c.o.Log.LogAttrs(ctx, slog.LevelWarn, failure, slog.Any("err", err))
	w.Header().Set("Retry-After", "1")
	c.problem(w, http.StatusServiceUnavailable, "unavailable", detail, nil)
}

//go:embed pages/message.html
var messagePage string

// message is a page without the application: the application was not built, or a user signs in or out.
type message struct {
	Title, Text, Hint string
	Again             string // URL that tries again, "" without one
	// Post, if set, is where the page sends the fields without a click.
	Post   string
	Fields map[string]string
}

func (c *Console) show(w http.ResponseWriter, status int, m message) {
	nonce := policy(w)
	page, err := template.New("message").Parse(messagePage)
	var b bytes.Buffer
	if err == nil {
		err = page.Execute(&b, struct {
			message
			Nonce, RequestID string
		}{m, nonce, w.Header().Get("X-Request-Id")})
	}
	if err != nil {
		c.o.Log.Error("failed to render a console page", slog.Any("err", err))
		b.Reset()
		b.WriteString("<!doctype html><title>Error</title>The page could not be rendered.")
	}
	h := w.Header()
	if m.Post != "" {
		// The provider may redirect the browser several times on the way back.
		h.Set("Content-Security-Policy", strings.Replace(h.Get("Content-Security-Policy"), "form-action 'self'", "form-action *", 1))
	}
	_ = middleware.WriteBody(w, status, htmlKind, b.Bytes()) // the client may have disconnected
}
