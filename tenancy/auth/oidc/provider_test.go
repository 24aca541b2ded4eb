package oidc

import (
	"testing"

	jose "github.com/go-jose/go-jose/v4"

	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit"
)

const (
	project1 = oidctest.Project1
	project2 = oidctest.Project2
)

var noon = oidctest.Noon()

type (
	idp = oidctest.Provider
	m   = oidctest.M
)

func startIDP(t testing.TB) *idp {
	t.Helper()
	return oidctest.Start(t)
}

func sign(t testing.TB, algorithm jose.SignatureAlgorithm, kid, typ string, key any, claims any) string {
	t.Helper()
	return oidctest.Sign(t, algorithm, kid, typ, key, claims)
}

func access(t testing.TB, p *idp, changes m) string {
	t.Helper()
	return p.Access(t, changes)
}

func startVerifier(t testing.TB, p *idp, c *testkit.Clock, change func(*Options)) *Verifier {
	t.Helper()
	o := Options{ID: "test", Issuer: p.URL, Audience: []string{"dms", "dms-two"}, Client: p.Client(), Now: c.Now}
	if change != nil {
		change(&o)
	}
	v, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v
}

// waitFor polls until the condition returns "".
func waitFor(t testing.TB, condition func() string) {
	t.Helper()
	testkit.Wait(t, condition)
}
