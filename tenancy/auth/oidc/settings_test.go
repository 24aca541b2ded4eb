package oidc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	jose "github.com/go-jose/go-jose/v4"

	"dms/tenancy"
	"dms/tenancy/auth/claims"
	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit"
)

func TestEachKeyVerifiesOnlyItsAlgorithms(t *testing.T) {
	p, k := startIDP(t), oidctest.Keys(t)
	signers := map[jose.SignatureAlgorithm]crypto.Signer{
		jose.RS256: k.RSA, jose.RS384: k.RSA, jose.RS512: k.RSA, jose.PS256: k.RSA, jose.PS384: k.RSA, jose.PS512: k.RSA, jose.EdDSA: k.Ed,
	}
	for algorithm, curve := range map[jose.SignatureAlgorithm]elliptic.Curve{jose.ES256: elliptic.P256(), jose.ES384: elliptic.P384(), jose.ES512: elliptic.P521()} {
		key, err := ecdsa.GenerateKey(curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		signers[algorithm] = key
	}
	p.Set(func(p *idp) {
		for algorithm, key := range signers {
			p.Keys = append(p.Keys, oidctest.Public("any "+string(algorithm), "", key.Public()), oidctest.Public("only "+string(algorithm), string(algorithm), key.Public()))
		}
	})
	v := startVerifier(t, p, testkit.NewClock(noon), nil)
	for algorithm, key := range signers {
		for other, otherKey := range signers {
			for kid, want := range map[string]bool{"any ": key.Public().(interface{ Equal(crypto.PublicKey) bool }).Equal(otherKey.Public()), "only ": algorithm == other} {
				_, _, err := v.Verify(t.Context(), sign(t, algorithm, kid+string(other), "at+jwt", key, p.Claims(nil)))
				if (err == nil) != want {
					t.Errorf("%s with the key %q: %v, want accepted: %v", algorithm, kid+string(other), err, want)
				}
			}
		}
	}
}

func TestOnlySettingsRelaxChecks(t *testing.T) {
	p := startIDP(t)
	clientID := func(o *Options) { o.ClientIDAsAudience = true }
	byUID := func(o *Options) { o.Claims.AccessToken = "has(claims.uid)" }
	for name, tt := range map[string]struct {
		setting          func(*Options)
		changes          m
		byDefault, ifSet bool
	}{
		"client_id":                  {clientID, m{"aud": nil, "client_id": "dms"}, false, true},
		"another client_id":          {clientID, m{"aud": nil, "client_id": "other"}, false, false},
		"client_id with another aud": {clientID, m{"aud": "other", "client_id": "dms"}, false, false},
		"client_id with empty aud":   {clientID, m{"aud": []string{}, "client_id": "dms"}, false, false},
		"neither claim":              {clientID, m{"aud": nil}, false, false},
		"access token with nonce":    {byUID, m{"nonce": "n", "uid": "u"}, false, true},
		"ID token with nonce":        {byUID, m{"nonce": "n"}, false, false},
		"ID token without nonce":     {byUID, nil, true, false},
		"at+jwt is still required":   {func(o *Options) { byUID(o); o.RequireAccessType = true }, m{"uid": "u"}, true, false},
		"the expression fails":       {func(o *Options) { o.Claims.AccessToken = `claims.use == "access"` }, nil, true, false},
	} {
		token := sign(t, jose.RS256, "rsa", "JWT", oidctest.Keys(t).RSA, p.Claims(tt.changes))
		_, _, byDefault := startVerifier(t, p, testkit.NewClock(noon), nil).Verify(t.Context(), token)
		_, _, ifSet := startVerifier(t, p, testkit.NewClock(noon), tt.setting).Verify(t.Context(), token)
		if (byDefault == nil) != tt.byDefault || (ifSet == nil) != tt.ifSet {
			t.Errorf("%s: by default %v, with the setting %v", name, byDefault, ifSet)
		}
	}
}

func TestKeysFromAFileAreReadAgain(t *testing.T) {
	p, c, k := startIDP(t), testkit.NewClock(noon), oidctest.Keys(t)
	var file atomic.Value
	write := func(key jose.JSONWebKey) {
		file.Store(oidctest.JSON(t, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key}}))
	}
	write(oidctest.Public("rsa", "", k.RSA.Public()))
	v := startVerifier(t, p, c, func(o *Options) { o.ReadKeys = func() ([]byte, error) { return []byte(file.Load().(string)), nil } })
	old, rotated := access(t, p, nil), sign(t, jose.ES256, "new", "at+jwt", k.EC, p.Claims(nil))
	if _, _, err := v.Verify(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	write(oidctest.Public("new", "", k.EC.Public()))
	c.Advance(fetchPause)
	if _, _, err := v.Verify(t.Context(), rotated); err != nil {
		t.Errorf("the new key: %v", err)
	}
	if _, _, err := v.Verify(t.Context(), old); !errors.Is(err, tenancy.ErrUnauthenticated) {
		t.Errorf("the removed key: %v", err)
	}
	if n := p.Discoveries.Load() + p.Fetches.Load(); n != 0 {
		t.Errorf("the provider got %d requests", n)
	}
}

func TestDiscoveryWithARotatingToken(t *testing.T) {
	p, c := oidctest.New(t), testkit.NewClock(noon)
	var current atomic.Value
	current.Store("first")
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Seen", r.Header.Get("Authorization"))
		if r.Header.Get("Authorization") != "Bearer "+current.Load().(string) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		p.Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(p.Close)
	if _, _, err := startVerifier(t, p, c, nil).Verify(t.Context(), access(t, p, nil)); !errors.Is(err, tenancy.ErrUnavailable) {
		t.Errorf("without a discovery token: %v", err)
	}
	client := WithDiscoveryToken(p.Client(), func() (string, error) { return current.Load().(string), nil })
	for _, token := range []string{"first", "second"} {
		current.Store(token)
		if _, _, err := startVerifier(t, p, c, func(o *Options) { o.Client = client }).Verify(t.Context(), access(t, p, nil)); err != nil {
			t.Errorf("with the %s token: %v", token, err)
		}
	}
	response, err := client.PostForm(p.URL+"/t", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if seen := response.Header.Get("Seen"); seen != "" {
		t.Errorf("the token endpoint got %q", seen)
	}
}

func startSet(t *testing.T, p *idp, change func(*Options)) *Set {
	t.Helper()
	set, err := NewSet(startVerifier(t, p, testkit.NewClock(noon), change))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestUserInfoAddsClaimsOfTheSameSubject(t *testing.T) {
	p := startIDP(t)
	set := startSet(t, p, nil)
	token := access(t, p, m{"dms_projects": nil})
	info := oidctest.JSON(t, m{"sub": "alice", "name": "Other", "exp": noon.Add(9 * time.Hour).Unix(), "dms_projects": m{string(project2): []string{"viewer"}}})
	id, expires, err := set.VerifyWithUserInfo(t.Context(), "test", token, info)
	if err != nil || !id.Can(tenancy.Observe, project2) || id.Name != "Alice" || !expires.Equal(noon.Add(time.Hour+DefaultSkew)) {
		t.Errorf("got %+v until %s, %v", id, expires, err)
	}
	if id, _, err := set.VerifyIDToken(t.Context(), "test", token); err != nil || len(id.Grants) != 0 {
		t.Errorf("the token alone yields %+v, %v", id, err)
	}
	for name, tt := range map[string][2]string{
		"another subject": {token, `{"sub":"bob"}`},
		"no subject":      {token, `{}`},
		"two subjects":    {token, `{"sub":"bob","sub":"alice"}`},
		"not JSON":        {token, token},
		"too large":       {token, `{"sub":"alice","x":"` + oidctest.Padding(MaxUserInfo) + `"}`},
		"adds aud":        {access(t, p, m{"aud": nil}), `{"sub":"alice","aud":"dms"}`},
	} {
		if _, _, err := set.VerifyWithUserInfo(t.Context(), "test", tt[0], tt[1]); !errors.Is(err, tenancy.ErrUnauthenticated) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestExplainReportsEveryFailedCheck(t *testing.T) {
	p, k := startIDP(t), oidctest.Keys(t)
	set := startSet(t, p, func(o *Options) {
		o.Claims.Rules = []claims.Rule{{Expression: `claims.jti == "1"`, Message: "wrong jti"}, {Expression: `claims.name != ""`}}
	})
	for _, tt := range []struct{ token, failed, detail string }{
		{access(t, p, nil), "", ""},
		{"opaque", "issuer", "not a JWT"},
		{access(t, p, m{"iss": p.URL + "/"}), "issuer", p.URL},
		{sign(t, jose.HS256, "rsa", "JWT", make([]byte, 32), p.Claims(nil)), "header", `"HS256" is not accepted`},
		{sign(t, jose.RS256, "rsa", "JWT", k.OtherRSA, p.Claims(nil)), "signature", `kid "rsa"`},
		{sign(t, jose.RS256, "rsa", "JWT", k.RSA, p.Claims(m{"nonce": "n"})), "type", "claims.access_token"},
		{access(t, p, m{"aud": "account"}), "audience", `aud is ["account"]`},
		{access(t, p, m{"exp": noon.Add(25 * time.Hour).Unix()}), "lifetime", "max_lifetime"},
		{access(t, p, m{"cnf": m{"jkt": "x"}}), "binding", "other than a certificate"},
		{access(t, p, m{"aud": nil, "jti": "2", "name": nil}), "audience rules[0] rules[1]", "no such key: name"},
		{access(t, p, m{"dms_projects": m{string(project1): []string{"admin"}}}), "claims", "unknown role"},
	} {
		e := set.Explain(t.Context(), tt.token)
		var failed, details []string
		for _, c := range slices.DeleteFunc(e.Checks, func(c Check) bool { return c.Passed }) {
			failed, details = append(failed, c.Name), append(details, c.Detail)
		}
		if strings.Join(failed, " ") != tt.failed || !strings.Contains(strings.Join(details, " "), tt.detail) || (e.Bearer == nil) != (tt.failed == "") {
			t.Errorf("failed %q with %q and %v, want %q with %q", failed, details, e.Bearer, tt.failed, tt.detail)
		}
	}
}
