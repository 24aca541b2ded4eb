package oidc

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

func TestUnusableKeysNameTheField(t *testing.T) {
	n := base64.RawURLEncoding.EncodeToString(bytes.Repeat([]byte{0xff}, 256))
	key := func(id string) string {
		return fmt.Sprintf(`{"kid":%q,"kty":"RSA","use":"sig","e":"AQAB","n":%q}`, id, n)
	}
	for _, c := range []struct{ old, new, want string }{
		{n, n + "==", `"n" is not base64url`}, {"_", "/", `"n" is not base64url`}, {"AQAB", "AQ==", `"e" is not base64url`},
		{n, n[:128], "has 768"}, {"sig", "enc", `"use"`},
	} {
		bad := strings.Replace(key("bad"), c.old, c.new, 1)
		if err := CheckKeys([]byte(`{"keys":[` + bad + `]}`)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("alone: got %v, want %s", err, c.want)
		}
		keys, err := readKeys([]byte(`{"keys":[` + bad + "," + key("good") + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		for id, want := range map[string]string{"bad": c.want, "good": "<nil>", "": "<nil>", "other": "unknown"} {
			if _, err := choose(keys, header{KeyID: id, Algorithm: "RS256"}); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("kid %q beside a valid key: got %v, want %s", id, err, want)
			}
		}
	}
}
