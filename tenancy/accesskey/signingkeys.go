package accesskey

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"slices"
	"sync/atomic"
)

// signingKeys caches the keys that scoped forms derive from a secret. It takes at most 544 KiB, and a new key replaces the one
// in its slot. See DESIGN.md.
type signingKeys [4096]atomic.Pointer[signingKey]

type signingKey struct {
	inputs [sha256.Size]byte // digest of everything that the key was derived from
	key    []byte
}

// signedWith reports whether the request's signature is that of one of the canonical requests under a secret.
func (keys *signingKeys) signedWith(c *signedRequest, secret Secret, canonicals []string) bool {
	matches := func(key []byte) bool {
		return slices.ContainsFunc(canonicals, func(canonical string) bool {
			want := c.form.signWithKey(key, c.scope, c.date, canonical)
			return subtle.ConstantTimeCompare([]byte(want), []byte(c.signature)) == 1
		})
	}
	if !c.form.scoped {
		return matches(c.form.key(c.keyID, secret, c.scope))
	}
	// Only the last part can contain a space.
	inputs := sha256.Sum256([]byte(c.form.algorithm + " " + c.keyID + " " + c.scope + " " + string(secret)))
	slot := &keys[int(binary.BigEndian.Uint16(inputs[:]))%len(keys)]
	if cached := slot.Load(); cached != nil && subtle.ConstantTimeCompare(cached.inputs[:], inputs[:]) == 1 {
		if matches(cached.key) {
			return true
		}
		c.form.key(c.keyID, secret, c.scope) // a wrong signature takes as long as without the cache
		return false
	}
	key := c.form.key(c.keyID, secret, c.scope)
	if !matches(key) || subtle.ConstantTimeCompare([]byte(secret), []byte(decoySecret)) == 1 { // anybody can sign with the decoy
		return false
	}
	slot.Store(&signingKey{inputs, key})
	return true
}
