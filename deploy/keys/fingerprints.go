package keys

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"dms/tenancy/seal"
)

// Fingerprints identify the keys that can be rotated, by names such as "sealing 2". They do not reveal the keys.
func (s *Set) Fingerprints() map[string]string {
	all := make(map[string]string)
	for kind, keys := range map[Rotated][]seal.Key{Sealing: s.sealing, Store: s.store} {
		for _, k := range keys {
			sum := sha256.Sum256(append([]byte("dms key fingerprint"), k.Secret[:]...))
			all[fmt.Sprintf("%s %d", kind, k.ID)] = hex.EncodeToString(sum[:8])
		}
	}
	return all
}
