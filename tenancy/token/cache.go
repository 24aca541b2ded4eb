package token

import (
	"crypto/sha256"
	"strings"
	"sync/atomic"
)

// cache saves decrypting and decoding a token on every request. A token's hash selects its slot, so the cache holds the
// claims of at most 256 tokens of maxToken bytes, and no token itself.
type cache [256]atomic.Pointer[cached]

type cached struct {
	hash   [sha256.Size]byte
	opened contents
}

// read returns the claims of an authentic token with the prefix, even if it has expired.
func (s *Sealer) read(token, prefix string, decode func([]byte) (contents, error)) (contents, error) {
	hash := sha256.Sum256([]byte(token))
	slot := &s.cache[hash[0]]
	if c := slot.Load(); c != nil && c.hash == hash && strings.HasPrefix(token, prefix) {
		return c.opened, nil
	}
	plain, err := s.unseal(token, prefix)
	if err != nil {
		return contents{}, err
	}
	o, err := decode(plain)
	if err == nil {
		slot.Store(&cached{hash, o})
	}
	return o, err
}
