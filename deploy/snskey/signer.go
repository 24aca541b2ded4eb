package snskey

import (
	"crypto"
	"crypto/rsa"
	"io"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
)

// cachedSignatures takes about 4 MiB.
const cachedSignatures = 8192

// signer signs each digest once. All subscribers of a topic, and all their retries, sign the same fields of a message.
type signer struct {
	*rsa.PrivateKey
	recent *lru.Cache[string, func() ([]byte, error)] // by digest, whose length implies the hash function
}

func newSigner(key *rsa.PrivateKey) *signer {
	recent, _ := lru.New[string, func() ([]byte, error)](cachedSignatures) // the size is valid
	return &signer{key, recent}
}

// Sign implements crypto.Signer for PKCS #1 v1.5, which is deterministic. The caller must not modify the result.
func (s *signer) Sign(_ io.Reader, digest []byte, options crypto.SignerOpts) ([]byte, error) {
	sign := sync.OnceValues(func() ([]byte, error) { return rsa.SignPKCS1v15(nil, s.PrivateKey, options.HashFunc(), digest) })
	if earlier, found, _ := s.recent.PeekOrAdd(string(digest), sign); found {
		sign = earlier
	}
	return sign()
}
