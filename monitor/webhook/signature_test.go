package webhook

import "testing"

// The expected values come from Python's hmac module. The first signature always has the secret's bytes as its key.
func TestAPrefixedSecretAlsoSignsWithItsDecodedKey(t *testing.T) {
	for _, c := range []struct{ name, secret, want string }{
		{"plain text", "the secret of it",
			"v1,H76fgtE5zlMsRjK0W7fOVOG3GtXtmoH4jIi1NC+VCKk="},
		{"prefix and base64", "whsec_YSBrZXkgb2YgdGhpcnR5LXR3byBieXRlczog+//++/8=",
			"v1,vt98F87yYRJFkO5mpGnjWHBM0HcrG7OVo6jc4hUJEoc= v1,MHmcvu9kj2VB7uVR+MmoWk6+PPdSfB+yfdfacMR5ho0="},
		{"no padding", "whsec_YSBrZXkgb2YgdGhpcnR5LXR3byBieXRlczog+//++/8",
			"v1,MYIx4TrJTwx3uKzOgxi2lbD24YOzgkx1kTjUm9vAc0k= v1,MHmcvu9kj2VB7uVR+MmoWk6+PPdSfB+yfdfacMR5ho0="},
		{"base64 without the prefix", "YSBrZXkgb2YgdGhpcnR5LXR3byBieXRlczog+//++/8=",
			"v1,ITQdg2A3BPoLHihQCeYwiOAB1cADtOJrBkwvh+Gqe8o="},
		{"prefix without base64", "whsec_this is not base64",
			"v1,SvGACtn2Qb80M27Eu6IL0QKmudetfvJGO+PXuyLXlgQ="},
		{"empty key", "whsec_==========",
			"v1,Oxe7dzte97HmBohVRJol4XpjnmkfJXODsquY1lGkhbk="},
	} {
		if got := Sign([]byte(c.secret), "id", "1800000000", []byte("{}")); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
