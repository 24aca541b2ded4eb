package oidc

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"

	jose "github.com/go-jose/go-jose/v4"

	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit"
)

func TestConformingProvidersAreAccepted(t *testing.T) {
	for name, change := range map[string]func(*idp){
		"jwks_uri with a query": func(p *idp) {
			document, keys := p.Document(), jose.JSONWebKeySet{Keys: p.Keys}
			document["jwks_uri"] = p.URL + "/keys?p=b2c_1_signin&appid=dms"
			p.Discovery = func(w http.ResponseWriter, _ *http.Request) { oidctest.WriteJSON(w, document) }
			p.JWKS = func(w http.ResponseWriter, r *http.Request) {
				if r.URL.RawQuery == "p=b2c_1_signin&appid=dms" {
					oidctest.WriteJSON(w, keys)
				}
			}
		},
		"many keys": func(p *idp) {
			for i := range 200 {
				p.Keys = append(p.Keys, oidctest.Public(fmt.Sprint("old-", i), "", oidctest.Keys(t).OtherRSA.Public()))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := startIDP(t)
			p.Set(change)
			if _, _, err := startVerifier(t, p, testkit.NewClock(noon), nil).Verify(t.Context(), access(t, p, nil)); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestConformingTokensAreAccepted(t *testing.T) {
	p := startIDP(t)
	v := startVerifier(t, p, testkit.NewClock(noon), nil)
	for name, token := range map[string]string{
		"type JOSE":                        sign(t, jose.RS256, "rsa", "JOSE", oidctest.Keys(t).RSA, p.Claims(nil)),
		"claims that differ in case":       access(t, p, m{"Name": "Mallory", "email": "a@example.org", "Email": "b@example.org"}),
		"nested names that differ in case": access(t, p, m{"resource_access": m{"sub": m{}, "Sub": m{}}}),
	} {
		if id, _, err := v.Verify(t.Context(), token); err != nil || id.Name != "Alice" {
			t.Errorf("%s: name %q, error %v", name, id.Name, err)
		}
	}
}

func TestKeysInTheHeaderAreIgnored(t *testing.T) {
	p, other, keys := startIDP(t), startIDP(t), oidctest.Keys(t)
	otherKey := oidctest.Public("rsa", "", keys.OtherRSA.Public())
	other.Set(func(p *idp) { p.Keys = []jose.JSONWebKey{otherKey} })
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, keys.OtherRSA.Public(), keys.OtherRSA)
	if err != nil {
		t.Fatal(err)
	}
	v := startVerifier(t, p, testkit.NewClock(noon), nil)
	for name, value := range map[jose.HeaderKey]any{
		"jku": other.URL + "/keys", "x5u": other.URL + "/keys", "jwk": otherKey, "x5c": []string{base64.StdEncoding.EncodeToString(certificate)},
	} {
		verify := func(kid string, key any) error {
			signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, new(jose.SignerOptions).WithHeader("kid", kid).WithHeader(name, value))
			if err != nil {
				t.Fatal(err)
			}
			signed, err := signer.Sign([]byte(oidctest.JSON(t, p.Claims(nil))))
			if err != nil {
				t.Fatal(err)
			}
			raw, err := signed.CompactSerialize()
			if err != nil {
				t.Fatal(err)
			}
			_, _, err = v.Verify(t.Context(), raw)
			return err
		}
		if err := verify("rsa", keys.RSA); err != nil {
			t.Errorf("%s beside a known kid: %v", name, err)
		}
		for _, kid := range []string{"rsa", "unknown", ""} {
			if err := verify(kid, keys.OtherRSA); !isUnauthenticated(err) {
				t.Errorf("kid %q, signed with the key in %s: got %v, want ErrUnauthenticated", kid, name, err)
			}
		}
	}
	if n := other.Fetches.Load() + other.Discoveries.Load(); n != 0 {
		t.Errorf("the URL in the header got %d requests", n)
	}
}
