// Package devidp is an identity provider for development. With it, a new user can sign in to the
// console and call the API without any other setup. It speaks OpenID Connect through zitadel's
// package op. Its users are in memory.
//
// Never use it in production. Its passwords are public, it does not slow down guessing, and
// its signing key never changes. New therefore requires a flag that no configuration file can set.
package devidp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"

	"dms/tenancy"

	"github.com/zitadel/oidc/v3/pkg/op"
)

const (
	// Path is where dms dev serves the provider. Services that are not for development reject an issuer that ends in it.
	Path = "/idp"
	// ConsoleClient is the id of the console, a public client: it has no secret and must use PKCE.
	ConsoleClient = "dms-console"
	// CLIClient is the ID of "dms login", a public client that uses the device authorization grant.
	CLIClient = "dms-cli"
	// Audience is the audience of access tokens and ID tokens.
	Audience = "dms"
	// ProjectsClaim is the claim with the projects of the user.
	ProjectsClaim = "dms_projects"

	maxTokenTTL = 24 * time.Hour
)

// Options describe a development identity provider.
type Options struct {
	// Development must be true, so that the calling code shows that this is not for production.
	Development bool
	// Issuer is a base URL followed by Path, or by another path if the provider is beside a service.
	Issuer string
	// Users has at least one user.
	Users []User
	// Redirects are the exact URLs to which the console may be sent back after signing in, and
	// LogoutRedirects after signing out. One on the issuer's host is also accepted on the host of the request.
	Redirects       []string
	LogoutRedirects []string
	// Hint is shown below the form, such as a name and a password to try; it may be empty.
	Hint string
	// Dir stores the signing key, so that tokens survive a restart. If it is empty, the key is not stored.
	Dir string
	Log *slog.Logger     // nil discards
	Now func() time.Time // nil means time.Now
}

// User is an account that can sign in.
type User struct {
	Name     string // to sign in with, and the subject of tokens: lower-case letters, digits, ".", "_", "-"
	Password string
	FullName string // for display; may be empty
	Projects []Membership
}

// LogValue keeps the password out of logs.
func (u User) LogValue() slog.Value { return slog.StringValue(u.Name) }

// Membership holds a user's roles in one project. Tokens have a list of them in ProjectsClaim.
type Membership struct {
	Project tenancy.ProjectID `json:"id"`
	Name    string            `json:"name"`
	Roles   []tenancy.Role    `json:"roles"`
}

// Provider is a running identity provider. It starts no goroutines and needs no end.
type Provider struct {
	issuer string
	origin string // the issuer without its path
	store  *store
	mux    *http.ServeMux
}

var userName = regexp.MustCompile(`^[a-z0-9._-]{1,64}$`)

// New creates a provider. It reads the signing key in Dir, or generates one.
func New(o Options) (*Provider, error) {
	if !o.Development {
		return nil, errors.New("the development identity provider is not for production")
	}
	u, err := url.Parse(o.Issuer)
	if err != nil || u.Host == "" || len(u.Path) < 2 || strings.HasSuffix(u.Path, "/") || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("issuer %q: expected a base URL followed by a path such as %s", o.Issuer, Path)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	users, err := indexUsers(o.Users)
	if err != nil {
		return nil, err
	}
	key, err := loadKey(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("signing key: %w", err)
	}
	p := &Provider{
		issuer: o.Issuer,
		origin: strings.TrimSuffix(o.Issuer, u.Path),
		store:  newStore(o, users, key, u.Path),
		mux:    http.NewServeMux(),
	}
	provider, err := op.NewProvider(&op.Config{
		CodeMethodS256:           true,
		GrantTypeRefreshToken:    true,
		DefaultLogoutRedirectURI: "/",
		SupportedScopes:          []string{"openid", "profile", "offline_access"},
		DeviceAuthorization: op.DeviceAuthorizationConfig{
			Lifetime: signInTTL, PollInterval: time.Second, UserFormPath: u.Path + "/device", UserCode: op.UserCodeBase20,
		},
	}, p.store, func(bool) (op.IssuerFromRequest, error) { return p.issuerFor, nil },
		op.WithAllowInsecure(), op.WithCrypto(p.store), op.WithCORSOptions(nil))
	if err != nil {
		return nil, fmt.Errorf("identity provider: %w", err)
	}
	l := login{store: p.store, log: o.Log.With("component", "devidp"), path: u.Path, hint: o.Hint, back: op.AuthCallbackURL(provider)}
	p.mux.HandleFunc("GET "+u.Path+"/login", l.show)
	p.mux.HandleFunc("GET "+u.Path+"/device", l.showDevice)
	p.mux.HandleFunc("POST "+u.Path+"/device", l.checkDevice)
	// The interceptor puts the issuer into the context, because op reads it there.
	p.mux.Handle("POST "+u.Path+"/login", op.NewIssuerInterceptor(provider.IssuerFromRequest).HandlerFunc(l.check))
	p.mux.Handle(u.Path+"/", http.StripPrefix(u.Path, p.store.answerPendingPolls(provider)))
	return p, nil
}

// Issuer is the provider's issuer URL.
func (p *Provider) Issuer() string { return p.issuer }

// ServeHTTP serves everything below the issuer's path. The path of the request must include it.
func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// op has no limit for forms.
	r.Body = http.MaxBytesReader(w, r.Body, 64<<10)
	w.Header().Set("Cache-Control", "no-store")
	scheme, _, _ := strings.Cut(p.origin, "://")
	p.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), addressKey{}, strings.NewReplacer(p.origin+"/", scheme+"://"+r.Host+"/"))))
}

type addressKey struct{}

// atClientAddress moves a URL on the issuer's host to the host that the request named. They differ behind a published port.
func atClientAddress(ctx context.Context, url string) string {
	if r, ok := ctx.Value(addressKey{}).(*strings.Replacer); ok {
		return r.Replace(url)
	}
	return url
}

// issuerFor returns the base of the URLs in a response. Tokens always name the configured issuer.
func (p *Provider) issuerFor(r *http.Request) string {
	switch path.Base(r.URL.Path) {
	case "openid-configuration", "device_authorization", "login":
		return atClientAddress(r.Context(), p.issuer)
	}
	return p.issuer
}

func indexUsers(users []User) (map[string]User, error) {
	if len(users) == 0 {
		return nil, errors.New("no users")
	}
	index := make(map[string]User, len(users))
	for _, u := range users {
		if !userName.MatchString(u.Name) {
			return nil, fmt.Errorf("user %q: expected 1 to 64 lower-case letters, digits, ., _ and -", u.Name)
		}
		if _, ok := index[u.Name]; ok {
			return nil, fmt.Errorf("user %s occurs twice", u.Name)
		}
		if strings.TrimSpace(u.Password) == "" {
			return nil, fmt.Errorf("user %s has no password", u.Name)
		}
		for _, m := range u.Projects {
			if _, err := tenancy.ParseProjectID(string(m.Project)); err != nil {
				return nil, fmt.Errorf("user %s: %w", u.Name, err)
			}
			for _, r := range m.Roles {
				if _, err := tenancy.ParseRole(string(r)); err != nil {
					return nil, fmt.Errorf("user %s: %w", u.Name, err)
				}
			}
		}
		index[u.Name] = u
	}
	return index, nil
}
