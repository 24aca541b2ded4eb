package auth

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/devidp"
	"dms/tenancy"
	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit/certtest"
)

const (
	shop    tenancy.ProjectID = "8f14e45fceea167a5a36dedd4bea2543"
	billing tenancy.ProjectID = "c9f0f895fb98ab9159f51fd0297e236d"
)

// startDevIDP serves the development identity provider as dms dev does.
func startDevIDP(t *testing.T, project tenancy.ProjectID) *devidp.Provider {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p, err := devidp.New(devidp.Options{
		Development: true, Issuer: "http://" + l.Addr().String() + devidp.Path,
		Users: []devidp.User{{Name: "demo", Password: "demo", Projects: []devidp.Membership{{Project: project, Roles: []tenancy.Role{tenancy.Manager}}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: p}}
	s.Start()
	t.Cleanup(s.Close)
	return p
}

// Each of three unrelated issuers is trusted only for its own tokens, with its own claim expressions.
func TestIssuersAreIndependent(t *testing.T) {
	const project = shop
	op := oidctest.StartOP(t, "dms/"+string(project)+"/producer")
	dev := startDevIDP(t, project)
	plain := oidctest.Start(t)
	now := time.Now()
	times := oidctest.M{"iat": now.Unix(), "nbf": nil, "exp": now.Add(time.Hour).Unix()}
	devToken, err := dev.MintAccess("demo", project, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	issuers := []struct {
		provider config.IdentityProvider
		token    string
		subject  string
		project  tenancy.ProjectID
		role     tenancy.Role
	}{
		{config.IdentityProvider{ID: "op", Issuer: op.Issuer, Audience: []string{oidctest.Audience}, Claims: config.ClaimExpressions{
			Projects: `claims.groups.map(g, g.split("/")).map(p, {"id": p[1], "roles": [p[2]]})`,
		}}, op.Token(t), "sid1", project, tenancy.Producer},
		{config.IdentityProvider{ID: "dev", Issuer: dev.Issuer(), Audience: []string{devidp.Audience}, RequireAccessType: true}, devToken, "demo", project, tenancy.Manager},
		{config.IdentityProvider{ID: "plain", Issuer: plain.URL, Audience: []string{oidctest.Audience}, Claims: config.ClaimExpressions{
			Subject: `"plain:" + claims.sub`, Projects: `["` + string(billing) + `"]`, Roles: `["viewer"]`,
		}}, plain.Access(t, times), "plain:alice", billing, tenancy.Viewer},
	}
	var all []config.IdentityProvider
	for _, i := range issuers {
		all = append(all, i.provider)
	}
	set, err := NewProviders(all, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer set.Close()
	for _, i := range issuers {
		id, _, err := set.Verify(t.Context(), i.token)
		if err != nil || id.Issuer != i.provider.Issuer || id.Subject != i.subject || !id.Can(tenancy.Observe, i.project) || len(id.Grants) != 1 || id.Grants[i.project].Roles[0] != i.role {
			t.Errorf("%s: got %+v, %v", i.provider.ID, id, err)
		}
		for _, other := range issuers {
			_, _, err := set.VerifyIDToken(t.Context(), other.provider.ID, i.token)
			if own := other.provider.ID == i.provider.ID; own != (err == nil) || !own && !errors.Is(err, tenancy.ErrUnauthenticated) {
				t.Errorf("token of %s in the exchange of %s: %v", i.provider.ID, other.provider.ID, err)
			}
		}
	}
	// An issuer that is down does not affect the others.
	op.SetDown(true)
	plain.Close()
	if _, _, err := set.Verify(t.Context(), devToken); err != nil {
		t.Errorf("while others are down: %v", err)
	}
	for _, i := range issuers {
		if _, _, err := set.Verify(t.Context(), i.token); err != nil {
			t.Errorf("%s, whose keys are known: %v", i.provider.ID, err)
		}
	}
	// An issuer cannot sign for another.
	forged := plain.Access(t, oidctest.M{"iss": op.Issuer, "iat": now.Unix(), "nbf": nil, "exp": now.Add(time.Hour).Unix()})
	if _, _, err := set.Verify(t.Context(), forged); !errors.Is(err, tenancy.ErrUnauthenticated) {
		t.Errorf("a token that says it is of op: got %v", err)
	}
	if _, err := NewProviders(append(all, all[0]), slog.New(slog.DiscardHandler)); err == nil {
		t.Error("an issuer is taken twice")
	}
}

// An issuer with a private CA is reachable only with ca_file.
func TestIssuerWithPrivateCA(t *testing.T) {
	authority := certtest.NewAuthority(t)
	idp := oidctest.New(t)
	url := serveHTTPS(t, authority, idp.Handler())
	idp.URL = url
	now := time.Now()
	token := idp.Access(t, oidctest.M{"iat": now.Unix(), "nbf": now.Unix(), "exp": now.Add(time.Hour).Unix()})
	ca := filepath.Join(t.TempDir(), "ca.pem")
	certtest.WriteFile(t, ca, authority.PEM())
	for _, file := range []string{ca, ""} {
		set, err := NewProviders([]config.IdentityProvider{{ID: "a", Issuer: url, Audience: []string{oidctest.Audience}, CAFile: file}}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = set.Verify(t.Context(), token)
		set.Close()
		if (err == nil) != (file == ca) {
			t.Errorf("with ca_file %q: %v", file, err)
		}
	}
	for name, file := range map[string]string{"missing": ca + "x", "no certificate": "doc.go"} {
		if _, err := NewProviders([]config.IdentityProvider{{ID: "a", Issuer: url, Audience: []string{"dms"}, CAFile: file}}, nil); err == nil || !strings.Contains(err.Error(), "identity provider a: ca_file") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// serveHTTPS serves a handler with a certificate of the authority.
func serveHTTPS(t *testing.T, authority *certtest.Authority, h http.Handler) (url string) {
	t.Helper()
	s := httptest.NewUnstartedServer(h)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{authority.Issue(t, "server")}}
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

func TestARenewedCAFileIsUsed(t *testing.T) {
	old, renewed, caFile := certtest.NewAuthority(t), certtest.NewAuthority(t), filepath.Join(t.TempDir(), "ca")
	provider := httptest.NewUnstartedServer(http.NotFoundHandler())
	provider.TLS = &tls.Config{Certificates: []tls.Certificate{renewed.Issue(t, "provider")}}
	provider.StartTLS()
	defer provider.Close()
	certtest.WriteFile(t, caFile, old.PEM())
	client, err := ProviderClient(config.IdentityProvider{CAFile: caFile})
	if err != nil {
		t.Fatal(err)
	}
	defer client.CloseIdleConnections()
	for _, step := range []struct {
		name    string
		content []byte
		trusted bool
	}{
		{"the old CA", old.PEM(), false},
		{"the renewed CA", renewed.PEM(), true},
		{"a file that is being written", nil, true},
		{"the old CA again", old.PEM(), false},
	} {
		certtest.WriteFile(t, caFile, step.content)
		response, err := client.Get(provider.URL)
		if err == nil {
			response.Body.Close()
		}
		if (err == nil) != step.trusted {
			t.Errorf("%s: error %v", step.name, err)
		}
	}
}
