package token

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/seal"
)

func TestCachedTokensStayDistinctAndExpire(t *testing.T) {
	now := time.Now()
	s, err := New([]seal.Key{{ID: 1, Secret: [32]byte{1}}}, func() time.Time { return now })
	if err != nil {
		t.Fatal(err)
	}
	grants := map[tenancy.ProjectID]tenancy.Grant{"0123456789abcdef0123456789abcdef": {Roles: []tenancy.Role{"manager"}}}
	var token string
	for i := range 2 * len(s.cache) {
		id := tenancy.Identity{Issuer: "test", Subject: strconv.Itoa(i), Grants: grants}
		if token, _, err = s.Seal(id, now.Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if o, err := s.Open(token); err != nil || o.Identity.Subject != id.Subject {
				t.Fatalf("token %d belongs to %q: %v", i, o.Identity.Subject, err)
			}
		}
	}
	if n := testing.AllocsPerRun(10, func() { _, _ = s.Open(token) }); n > 2 {
		t.Errorf("opening a cached token takes %v allocations", n)
	}
	now = now.Add(time.Hour)
	if _, err := s.Open(token); !errors.Is(err, tenancy.ErrExpired) {
		t.Errorf("after its expiry: %v", err)
	}
}
