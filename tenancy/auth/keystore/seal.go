package keystore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"

	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/kv"
)

// bound returns a secret's location as associated data, so it cannot be copied to another record. No part can contain the separator.
func bound(project tenancy.ProjectID, id string, generation int) []byte {
	return fmt.Appendf(nil, "dms access key 1\x00%s\x00%s\x00%d", project, id, generation)
}

// openSecret opens a sealed secret. A hash would not do: checking a signature needs the secret itself.
func openSecret(s *seal.Sealer, box, place []byte) (accesskey.Secret, error) {
	plain, err := s.Open(box, place)
	if err != nil {
		return "", fmt.Errorf("the secret: %w", err)
	}
	return accesskey.Secret(plain), nil
}

// Reseal seals all secrets with the first key, which all nodes must have. After a success, none needs another key.
func (s *Store) Reseal(ctx context.Context) error {
	if err := s.scan(ctx); err != nil {
		return err
	}
	var unread error
	due := make(map[string]entry)
	s.mu.RLock()
	for id, e := range s.mirror.keys {
		switch {
		case errors.Is(e.unusable, stored.ErrUnreadable): // the key that it needs is unknown
			unread = fmt.Errorf("access key %s: %w", id, e.unusable)
		case e.rec != nil:
			due[id] = e
		}
	}
	s.mu.RUnlock()
	for id, e := range due {
		rec := *e.rec
		one := s.resealSecret(&rec.Secret, bound(rec.Project, id, rec.Generation))
		if other := s.resealSecret(&rec.Former, bound(rec.Project, id, rec.Generation-1)); !one && !other {
			continue
		}
		_, err := s.save(ctx, id, e.revision, rec)
		if errors.Is(err, kv.ErrConflict) {
			return s.Reseal(ctx) // another node was faster, and may have sealed all of them
		}
		if err != nil {
			return fmt.Errorf("reseal access key %s: %w", id, err)
		}
	}
	return unread
}

// resealSecret reseals a secret with the first key, and reports whether that was necessary.
func (s *Store) resealSecret(box *[]byte, place []byte) bool {
	if len(*box) == 0 || s.boxes.Newest(*box) {
		return false
	}
	plain, err := s.boxes.Open(*box, place)
	if err != nil {
		return false // its key is gone already
	}
	*box = s.boxes.Append(nil, plain, place)
	return true
}

// A key id has 103 random bits, and a secret 238.
const (
	idLetters     = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	idLength      = 20
	secretLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	secretLength  = 40
)

// random returns n random letters, each with the same probability.
func random(letters string, n int) string {
	out := make([]byte, n)
	for i := range out {
		at, _ := rand.Int(rand.Reader, big.NewInt(int64(len(letters)))) // the reader never fails
		out[i] = letters[at.Int64()]
	}
	return string(out)
}
