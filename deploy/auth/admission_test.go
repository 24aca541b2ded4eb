package auth

import (
	"context"
	"errors"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/registry"
)

func TestCredentialsOfADeletedProjectDoNotProvisionIt(t *testing.T) {
	t.Parallel()
	c, p := enginetest.Start(t), enginetest.NewProject()
	projects, err := registry.Open(t.Context(), registry.Options{
		Conn: c.Conn(t, accounts.Control), Defaults: p.Limits, TotalBytes: 1 << 30, AutoProvision: true,
		Provision: func(context.Context, tenancy.Project) error { return nil },
		Remove:    func(context.Context, tenancy.ProjectID) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer projects.Close()
	a := Admission{projects, func(id string) bool { return id == "CONFIGURED" }}
	grants := map[tenancy.ProjectID]tenancy.Grant{p.ID: {Roles: []tenancy.Role{tenancy.Manager}}}
	for name, test := range map[string]struct {
		caller tenancy.Identity
		want   error
	}{
		"token of an identity provider":  {tenancy.Identity{Grants: grants}, nil},
		"unscoped token":                 {tenancy.Identity{Offers: grants}, nil},
		"configured key":                 {tenancy.Identity{Grants: grants, KeyID: "CONFIGURED"}, nil},
		"stored key":                     {tenancy.Identity{Grants: grants, KeyID: "STORED"}, tenancy.ErrNoProject},
		"unscoped token of a stored key": {tenancy.Identity{Offers: grants, KeyID: "STORED"}, tenancy.ErrNoProject},
		"temporary credentials":          {tenancy.Identity{Grants: grants, Session: &tenancy.RoleSession{}}, tenancy.ErrNoProject},
		"confirmation link":              {tenancy.Identity{Subject: "endpoint"}, tenancy.ErrNoProject},
	} {
		ctx := tenancy.NewContext(t.Context(), test.caller)
		if err := projects.Put(ctx, p); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Admit(ctx, p.ID, ""); err != nil {
			t.Errorf("%s, before the deletion: %v", name, err)
		}
		if err := projects.Delete(ctx, p.ID); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Admit(ctx, p.ID, ""); !errors.Is(err, test.want) {
			t.Errorf("%s, after the deletion: got %v, want %v", name, err, test.want)
		}
	}
}
