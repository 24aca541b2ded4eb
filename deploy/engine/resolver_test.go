package engine

import (
	"os"
	"path/filepath"
	"testing"
)

func TestADamagedAccountIsPutAside(t *testing.T) {
	o := lone(t)
	o.Log = discard()
	r, had, err := openResolver(o, o.MaxStore)
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	for public := range had {
		path := filepath.Join(o.Dir, "accounts", public+tokenFile)
		for _, damaged := range []string{"", "eyJ0", string(make([]byte, 700))} {
			if err := os.WriteFile(path, []byte(damaged), 0o600); err != nil {
				t.Fatal(err)
			}
			r, had, err := openResolver(o, o.MaxStore)
			if err != nil {
				t.Fatal(err)
			}
			r.Close()
			token, err := os.ReadFile(path)
			if err != nil || !had[public] || !readable(public, string(token)) {
				t.Errorf("after %q the account of the system is %q, %v", damaged, token, err)
			}
			if aside, err := os.ReadFile(path + ".damaged"); err != nil || string(aside) != damaged {
				t.Errorf("what was damaged is kept as %q, %v; want %q", aside, err, damaged)
			}
		}
	}
}
