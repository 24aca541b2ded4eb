package config

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dms/tenancy"
	"dms/tenancy/auth/claims"
	"dms/tenancy/auth/oidc/oidctest"

	"github.com/google/go-cmp/cmp"
)

const (
	shop    tenancy.ProjectID = "8f14e45fceea167a5a36dedd4bea2543"
	billing tenancy.ProjectID = "c9f0f895fb98ab9159f51fd0297e236d"
)

// exampleClaims are real claims of the provider, with changes; nil removes one.
func exampleClaims(t *testing.T, name string, changes map[string]any) map[string]any {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "claims", name+".json"))
	if err != nil {
		t.Fatal(err)
	}
	var c map[string]any
	if err := json.Unmarshal(b, &c); err != nil {
		t.Fatal(err)
	}
	maps.Copy(c, changes)
	maps.DeleteFunc(c, func(_ string, v any) bool { return v == nil })
	return c
}

type (
	projectGrants = map[tenancy.ProjectID]tenancy.Grant
	changedClaims = map[string]any
)

func TestExamplesOfIdentityProviders(t *testing.T) {
	namespace := func(name, account string) map[string]any {
		return map[string]any{"namespace": name, "pod": map[string]any{"name": "x"}, "serviceaccount": map[string]any{"name": account}}
	}
	producerConsumer := []tenancy.Role{tenancy.Producer, tenancy.Consumer}
	for name, tt := range map[string]struct {
		want    tenancy.Identity
		others  map[string]changedClaims // whose projects are none
		refused map[string]changedClaims
	}{
		"keycloak": {
			want: tenancy.Identity{Subject: "3f1d1a0c-55a7-4d7c-8b0e-0e6b8a4e7f21", Name: "alice", Grants: projectGrants{
				shop: {Roles: producerConsumer}, billing: {Roles: []tenancy.Role{tenancy.Viewer}},
			}},
			others: map[string]changedClaims{
				"unknown role": {"groups": []string{"/dms/" + string(shop) + "/admin"}},
				"in no group":  {"groups": nil}, "in other groups": {"groups": []string{"/dms", "/dms/" + string(shop), "/x/dms/" + string(shop) + "/manager"}},
			},
			refused: map[string]changedClaims{
				"a refresh token": {"typ": "Refresh"}, "of no kind": {"typ": nil}, "address not verified": {"email_verified": false},
				"no subject": {"sub": nil},
			},
		},
		"entra": {
			want: tenancy.Identity{Subject: "690222be-ff1a-4d56-abd1-7e4f7d38e474", Name: "alice@example.com", Grants: projectGrants{
				shop: {Roles: []tenancy.Role{tenancy.Manager}}, billing: {Roles: []tenancy.Role{tenancy.Viewer}},
			}},
			others:  map[string]changedClaims{"without roles": {"roles": nil}, "with roles of others": {"roles": []string{"Reports.Read"}}},
			refused: map[string]changedClaims{"another tenant": {"tid": "x"}, "version 1.0": {"ver": "1.0"}, "no object": {"oid": nil}},
		},
		"dex": {
			want: tenancy.Identity{Subject: "CgcyMzQyNzQ5EgZnaXRodWI", Name: "alice@example.com", Grants: projectGrants{
				shop: {Name: "shop", Roles: []tenancy.Role{tenancy.Producer, tenancy.Consumer, tenancy.Manager}},
			}},
			others:  map[string]changedClaims{"in no team": {"groups": nil}, "in other teams": {"groups": []string{"acme:design", "evil:shop"}}},
			refused: map[string]changedClaims{"address not verified": {"email_verified": false}, "address of unknown state": {"email_verified": nil}},
		},
		"kubernetes": {
			want: tenancy.Identity{Subject: "system:serviceaccount:shop:checkout", Name: "checkout", Grants: projectGrants{
				claims.ProjectID("kubernetes/prod/shop"): {Name: "shop", Roles: producerConsumer},
			}},
			refused: map[string]changedClaims{
				"without a pod":     {"kubernetes.io": map[string]any{"namespace": "shop", "serviceaccount": map[string]any{"name": "x"}}},
				"of the system":     {"kubernetes.io": namespace("kube-system", "dms-manager")},
				"of a legacy token": {"kubernetes.io": nil},
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Load(filepath.Join("..", "examples", "identity", name+".yaml"))
			if err != nil {
				t.Fatal(err)
			}
			if len(c.IdentityProviders) != 1 || c.IdentityProviders[0].ID != name {
				t.Fatalf("the example has the providers %+v", c.IdentityProviders)
			}
			p := c.IdentityProviders[0]
			m, err := claims.Compile(p.VerifierOptions().Claims)
			if err != nil {
				t.Fatal(err)
			}
			identify := func(changes changedClaims) (tenancy.Identity, error) {
				c := exampleClaims(t, name, changes)
				if c["iss"] != p.Issuer {
					t.Errorf("the claims are of %v, and the example trusts %s", c["iss"], p.Issuer)
				}
				return m.Identity([]byte(oidctest.JSON(t, c)))
			}
			got, err := identify(nil)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("identity (-want +got):\n%s", diff)
			}
			for what, changes := range tt.others {
				if got, err := identify(changes); err != nil || len(got.Grants) != 0 {
					t.Errorf("%s: got %+v, %v, want nobody's projects", what, got, err)
				}
			}
			for what, changes := range tt.refused {
				if got, err := identify(changes); err == nil {
					t.Errorf("%s: accepted as %+v", what, got)
				}
			}
		})
	}
}

// The page shows providers in a form that the configuration takes.
func TestProvidersOnThePageAreTaken(t *testing.T) {
	page, err := os.ReadFile("../docs/operations/identity-providers.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, ok := strings.Cut(string(page), "<!-- identity provider -->\n```yaml\n")
	block, _, closed := strings.Cut(block, "```")
	if !ok || !closed {
		t.Fatal("the page shows no identity provider")
	}
	c, err := load(t, minimal+block)
	if err != nil {
		t.Fatal(err)
	}
	m, err := claims.Compile(c.IdentityProviders[0].VerifierOptions().Claims)
	if err != nil {
		t.Fatal(err)
	}
	got, err := m.Identity([]byte(`{"sub":"a","email":"alice@example.com","email_verified":true,"groups":["dms/` + string(shop) + `/producer","staff"]}`))
	if err != nil {
		t.Fatal(err)
	}
	want := tenancy.Identity{Subject: "a", Name: "alice@example.com", Grants: projectGrants{shop: {Roles: []tenancy.Role{tenancy.Producer}}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("identity (-want +got):\n%s", diff)
	}
}
