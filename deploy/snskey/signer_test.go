package snskey

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"testing"
)

func TestEachDigestIsSignedOnce(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		t.Fatal(err)
	}
	s := newSigner(key)
	sign := func(text string) *byte {
		digest := sha256.Sum256([]byte(text))
		signature, err := s.Sign(nil, digest[:], crypto.SHA256)
		if err == nil {
			err = rsa.VerifyPKCS1v15(&key.PublicKey, crypto.SHA256, digest[:], signature)
		}
		if err != nil {
			t.Fatalf("signature of %q: %v", text, err)
		}
		return &signature[0]
	}
	if first, other, again := sign("a"), sign("b"), sign("a"); first != again || first == other {
		t.Error("the signature of a repeated digest was computed again, or that of another was reused")
	}
}
