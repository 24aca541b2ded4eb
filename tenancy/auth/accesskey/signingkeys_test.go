package accesskey

import (
	"fmt"
	"testing"
	"time"
)

func TestACachedSigningKeyEndsWithItsSecret(t *testing.T) {
	key := testKeys()[1]
	rotated := func(formerUntil time.Time) Set {
		k := key
		k.Secret, k.Former, k.FormerUntil, k.Generation = "another-secret-of-enough-bytes", key.Secret, formerUntil, key.Generation+1
		return Set{k.ID: k}
	}
	replaced, expired := key, key
	replaced.Secret, expired.Expires = "another-secret-of-enough-bytes", noon
	for name, change := range map[string]struct {
		keys  Set
		valid bool
	}{
		"unchanged":                  {Set{key.ID: key}, true},
		"revoked":                    {Set{}, false},
		"replaced":                   {Set{key.ID: replaced}, false},
		"expired":                    {Set{key.ID: expired}, false},
		"rotated, in grace period":   {rotated(noon.Add(time.Hour)), true},
		"rotated, past grace period": {rotated(noon), false},
	} {
		for i, scope := range []string{"", "20261122///sdk_request", "20261122/eu-de/dms", "20261122/eu-west-1/sqs/aws4_request"} {
			v, r := verifier(t, noon), signed(t, forms()[i], scope, nil)
			for range 2 {
				if _, err := v.VerifySignature(r, nil); err != nil {
					t.Fatal(err)
				}
			}
			mustRefuse(t, v, r, []byte("another body"))
			v.o.Keys = change.keys
			if _, err := v.VerifySignature(r, nil); (err == nil) != change.valid {
				t.Errorf("%s, form %d: got %v, want valid = %t", name, i, err, change.valid)
			}
		}
	}
}

func TestOnlyAValidSignatureSkipsTheKeyDerivation(t *testing.T) {
	const secret, other Secret = "the-secret-of-the-key", "the-secret-of-another-key"
	var keys signingKeys
	amazon, _ := formOf(amazonAlgorithm, "Credential")
	check := func(step, scope string, signer, tried Secret, wantValid bool, wantDerived int) {
		t.Helper()
		c, derived := signedRequest{authorization: authorization{form: amazon, keyID: "KEY", scope: scope}}, 0
		c.signature = amazon.sign(c.keyID, signer, scope, c.date, "request")
		c.form.key = func(id string, s Secret, scope string) []byte { derived++; return amazon.key(id, s, scope) }
		if valid := keys.signedWith(&c, tried, []string{"request"}); valid != wantValid || derived != wantDerived {
			t.Fatalf("%s: valid = %t after %d derivations, want %t after %d", step, valid, derived, wantValid, wantDerived)
		}
	}
	check("wrong, not cached", "a", other, secret, false, 1)
	check("first valid", "a", secret, secret, true, 1)
	check("second valid", "a", secret, secret, true, 0)
	check("wrong, cached", "a", other, secret, false, 1)
	check("other secret", "a", secret, other, false, 1)
	check("decoy", "a", decoySecret, decoySecret, false, 1)
	check("decoy again", "a", decoySecret, decoySecret, false, 1)
	for i := range len(keys) + 1 { // some share a slot
		check("new scope", fmt.Sprint(i), secret, secret, true, 1)
	}
}
