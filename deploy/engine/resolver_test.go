package engine

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
)

func TestCorruptAccountFileIsQuarantined(t *testing.T) {
	o := lone(t)
	o.Log = discard()
	r, known, err := openResolver(o, o.MaxStore)
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	for public := range known {
		path := filepath.Join(o.Dir, "accounts", public+tokenFile)
		for _, corrupt := range []string{"", "eyJ0", string(make([]byte, 700))} {
			if err := os.WriteFile(path, []byte(corrupt), 0o600); err != nil {
				t.Fatal(err)
			}
			r, known, err := openResolver(o, o.MaxStore)
			if err != nil {
				t.Fatal(err)
			}
			r.Close()
			token, err := os.ReadFile(path)
			if err != nil || !known[public] || !validAccountToken(public, string(token)) {
				t.Errorf("after %q the account of the system is %q, %v", corrupt, token, err)
			}
			if aside, err := os.ReadFile(path + ".damaged"); err != nil || string(aside) != corrupt {
				t.Errorf("what was damaged is kept as %q, %v; want %q", aside, err, corrupt)
			}
		}
	}
}

// Servers that start at different times must generate identical built-in accounts, or they would overwrite each
// other's.
func TestBuiltinAccountsAreDeterministic(t *testing.T) {
	set := newKeys(t)
	public, err := set.System().PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	c := jwt.NewAccountClaims(public)
	c.Name = "SYS"
	c.Limits.DiskStorage = 1<<60 + 1 // not representable as a float64
	created, err := c.Encode(set.OperatorSigning())
	if err != nil {
		t.Fatal(err)
	}
	want, err := jwt.DecodeAccountClaims(created)
	if err != nil {
		t.Fatal(err)
	}
	token, err := signUndated(public, created, set.OperatorSigning())
	if err != nil {
		t.Fatal(err)
	}
	got, err := jwt.DecodeAccountClaims(token) // checks the signature
	if err != nil {
		t.Fatal(err)
	}
	if got.IssuedAt != 1 || got.ID != public {
		t.Errorf("it was issued at %d as %s, want 1 and %s", got.IssuedAt, got.ID, public)
	}
	got.IssuedAt, got.ID = want.IssuedAt, want.ID
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the account is another one (-want +got):\n%s", diff)
	}
	for _, broken := range []string{"", "a.b", "a.!.c", "a.ew.c"} {
		if _, err := signUndated(public, broken, set.OperatorSigning()); err == nil {
			t.Errorf("%q is signed", broken)
		}
	}
}
