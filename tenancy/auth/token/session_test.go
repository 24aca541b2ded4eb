package token

import (
	"errors"
	"strings"
	"testing"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/seal"

	"github.com/google/go-cmp/cmp"
)

func TestSessionTokens(t *testing.T) {
	const project tenancy.ProjectID = "0123456789abcdef0123456789abcdef"
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	sealerOf := func(ids ...byte) *Sealer {
		var keys []seal.Key
		for _, id := range ids {
			keys = append(keys, seal.Key{ID: id, Secret: [32]byte{id}})
		}
		s, err := New(keys, func() time.Time { return now })
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	id := tenancy.Identity{
		Issuer: "https://idp.test", Subject: "pod", Client: "shop", Origins: []string{"jwt-1"}, Certificate: tenancy.ThumbprintOf([]byte("certificate")),
		Grants:  map[tenancy.ProjectID]tenancy.Grant{project: {Roles: []tenancy.Role{tenancy.Producer}}},
		Session: &tenancy.RoleSession{Name: "web", Expires: now.Add(time.Hour), ProjectCreated: now.Add(-time.Nanosecond)},
	}
	issue := func(s *Sealer) tenancy.TemporaryCredentials {
		issued, err := s.SealSession(id)
		if err != nil {
			t.Fatal(err)
		}
		return issued
	}

	before, staged, rotated, after := sealerOf(1), sealerOf(1, 2), sealerOf(2, 1), sealerOf(2)
	old, renewed := issue(before), issue(rotated)
	for _, c := range []struct {
		name   string
		sealer *Sealer
		issued tenancy.TemporaryCredentials
		opens  bool
	}{
		{"the same key", before, old, true},
		{"old credentials after a rotation", rotated, old, true},
		{"new credentials on a node that has staged the key", staged, renewed, true},
		{"new credentials without the old key", after, renewed, true},
		{"old credentials without the old key", after, old, false},
	} {
		got, secret, err := c.sealer.OpenSession(c.issued.SessionToken)
		want := id
		want.TokenID = c.issued.KeyID
		if (err == nil) != c.opens || c.opens && (secret != c.issued.Secret || !cmp.Equal(got, want)) {
			t.Errorf("%s: got %+v, %v", c.name, got, err)
		}
	}
	if old.Secret == renewed.Secret || !project.OwnsTemporaryKey(old.KeyID) || tenancy.ProjectID(strings.Repeat("f", 32)).OwnsTemporaryKey(old.KeyID) {
		t.Errorf("the credentials are not unique to one session of one project: %+v, %+v", old, renewed)
	}

	// Neither kind of token opens as the other, even from the cache.
	bearer, _, err := before.Seal(id, now.Add(time.Hour))
	if _, opening := before.Open(bearer); err != nil || opening != nil {
		t.Fatal(err, opening)
	}
	for _, text := range []string{old.SessionToken, prefix + strings.TrimPrefix(old.SessionToken, sessionPrefix)} {
		if _, err := before.Open(text); !errors.Is(err, tenancy.ErrUnauthenticated) {
			t.Errorf("a session token as a bearer token: %v", err)
		}
	}
	for _, text := range []string{bearer, sessionPrefix + strings.TrimPrefix(bearer, prefix)} {
		if _, _, err := before.OpenSession(text); err == nil {
			t.Error("a bearer token opens as a session token")
		}
	}
}
