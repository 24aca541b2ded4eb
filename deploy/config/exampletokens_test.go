package config

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/claims"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/auth/oidc/oidctest"

	jose "github.com/go-jose/go-jose/v4"
	"github.com/google/go-cmp/cmp"
)

// Each example verifies signed tokens in its provider's shape. The keys are given to the verifier, so no provider is called.
func TestExamplesAcceptPeopleAndMachines(t *testing.T) {
	type token struct {
		file    string
		changes changedClaims
		want    projectGrants // nil means rejected
	}
	in := func(project tenancy.ProjectID, name string, roles ...tenancy.Role) projectGrants {
		return projectGrants{project: {Name: name, Roles: roles}}
	}
	viewerOfBilling := func(g projectGrants) projectGrants {
		g[billing] = tenancy.Grant{Roles: []tenancy.Role{tenancy.Viewer}}
		return g
	}
	namespace := claims.ProjectID("kubernetes/prod/shop")
	// A person runs "kubectl create token dms-manager --audience dms", with or without --bound-object-kind Pod.
	kubectl := func(pod bool) changedClaims {
		k := map[string]any{"namespace": "shop", "serviceaccount": map[string]any{"name": "dms-manager"}}
		if pod {
			k["pod"] = map[string]any{"name": "toolbox"}
		}
		return changedClaims{"sub": "system:serviceaccount:shop:dms-manager", "kubernetes.io": k}
	}
	examples := map[string]map[string]token{
		"keycloak": {
			"person":   {"keycloak", nil, viewerOfBilling(in(shop, "", tenancy.Producer, tenancy.Consumer))},
			"machine":  {"keycloak-machine", nil, in(shop, "", tenancy.Producer)},
			"ID token": {"keycloak", changedClaims{"typ": "ID"}, nil},
		},
		"entra": {
			"person":     {"entra", nil, viewerOfBilling(in(shop, "", tenancy.Manager))},
			"machine":    {"entra-machine", nil, in(shop, "", tenancy.Producer)},
			"for 2 days": {"entra-machine", changedClaims{"exp": 1795003200 + 48*3600}, nil},
		},
		"dex": {
			"person":  {"dex", nil, in(shop, "shop", tenancy.Producer, tenancy.Consumer, tenancy.Manager)},
			"machine": {"dex-machine", nil, in(billing, "billing", tenancy.Consumer)},
		},
		"kubernetes": {
			"person":             {"kubernetes", kubectl(true), in(namespace, "shop", tenancy.Manager)},
			"machine":            {"kubernetes", nil, in(namespace, "shop", tenancy.Producer, tenancy.Consumer)},
			"not bound to a pod": {"kubernetes", kubectl(false), nil},
		},
		"cognito": {
			"person":           {"cognito", nil, in(shop, "", tenancy.Manager)},
			"machine":          {"cognito-machine", nil, in(shop, "", tenancy.Producer, tenancy.Consumer)},
			"another client":   {"cognito", changedClaims{"client_id": "other"}, nil},
			"another resource": {"cognito", changedClaims{"aud": "https://reports.example.com"}, nil},
			"ID token":         {"cognito", changedClaims{"token_use": "id", "client_id": nil, "aud": "1example23456789console"}, nil},
		},
		"authentik": {
			"person":   {"authentik", nil, in(shop, "", tenancy.Manager)},
			"machine":  {"authentik-machine", nil, in(shop, "", tenancy.Producer)},
			"ID token": {"authentik", changedClaims{"azp": nil, "uid": nil, "nonce": nil}, nil},
		},
	}
	files, err := filepath.Glob("../examples/identity/*.yaml")
	if err != nil || len(files) != len(examples) {
		t.Fatalf("the examples are %q (%v), and %d are tested", files, err, len(examples))
	}
	key := oidctest.Keys(t).RSA
	keys := oidctest.JSON(t, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{oidctest.Public("k", "RS256", key.Public())}})
	for name, tokens := range examples {
		c, err := Load("../examples/identity/" + name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		o := c.IdentityProviders[0].VerifierOptions()
		o.Now = func() time.Time { return time.Unix(1795003260, 0) }
		o.ReadKeys = func() ([]byte, error) { return []byte(keys), nil }
		v, err := oidc.New(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(v.Close)
		verify := v.Verify
		if name == "dex" { // its tokens must be exchanged
			verify = v.VerifyIDToken
		}
		for kind, tt := range tokens {
			id, _, err := verify(t.Context(), oidctest.Sign(t, jose.RS256, "k", "JWT", key, exampleClaims(t, tt.file, tt.changes)))
			if diff := cmp.Diff(tt.want, id.Grants); diff != "" || (tt.want == nil) != errors.Is(err, tenancy.ErrUnauthenticated) {
				t.Errorf("%s, %s: error %v, projects (-want +got):\n%s", name, kind, err, diff)
			}
		}
	}
}
