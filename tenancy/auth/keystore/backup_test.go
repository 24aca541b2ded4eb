package keystore

import (
	"testing"

	"dms/tenancy"
	"dms/tenancy/base/seal"
)

func TestKeysOfABackupWorkWhereTheirSecretsCanBeOpened(t *testing.T) {
	p := tenancy.Project{ID: "8f14e45fceea167a5a36dedd4bea2543"}
	by := tenancy.Identity{Subject: "x", Grants: map[tenancy.ProjectID]tenancy.Grant{p.ID: {Roles: []tenancy.Role{tenancy.Manager}}}}
	old := newService().open(t, 0, nil)
	created, secret, err := old.Create(t.Context(), p, by, tenancy.NewAccessKey{KeyScope: tenancy.KeyScope{Roles: []tenancy.Role{tenancy.Producer}}})
	if err != nil {
		t.Fatal(err)
	}
	all, err := old.Records(t.Context(), p.ID)
	if err != nil || len(all) != 1 {
		t.Fatalf("the project has the records %v, %v; want one", all, err)
	}
	same := newService().open(t, 1, nil)
	for range 2 { // also if it is there
		if ok, err := same.Restore(t.Context(), p.ID, created.ID, all[created.ID]); !ok || err != nil {
			t.Fatalf("the key is restored: %v, %v", ok, err)
		}
	}
	if k, ok := same.AccessKey(created.ID); !ok || k.Secret != secret || k.Project != p.ID {
		t.Errorf("the restored key is %v", k)
	}
	other := newService().open(t, 2, func(o *Options) { o.Sealing = []seal.Key{sealing(2)} })
	for project, store := range map[tenancy.ProjectID]*Store{p.ID: other, "0" + p.ID[1:]: same} {
		if ok, err := store.Restore(t.Context(), project, created.ID, all[created.ID]); ok || err != nil {
			t.Errorf("a key that nobody can use is restored: %v, %v", ok, err)
		}
	}
	if _, ok := other.AccessKey(created.ID); ok {
		t.Error("a key is there whose secret cannot be opened")
	}
}
