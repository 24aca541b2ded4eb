package keystore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

type revocation struct {
	Until time.Time `json:"until"` // the end of the token
	By    string    `json:"by"`    // the revoking caller
	// Project is the project whose share holds the record. Earlier versions store none.
	Project tenancy.ProjectID `json:"project,omitempty"`
}

// revocationOf reads a record. If that is impossible, the token is revoked until the record expires.
func revocationOf(i kv.Record) (r revocation) {
	if i.Value == nil || json.Unmarshal(i.Value, &r) != nil {
		return revocation{Until: i.Ends}
	}
	return r
}

// Revoke invalidates an unexpired token, and all that it was exchanged for, on all nodes within seconds. The ID has at most 64 letters,
// digits and hyphens. The revocation counts against a project of the caller.
func (s *Store) Revoke(ctx context.Context, tokenID string, until time.Time, by tenancy.Identity) error {
	if !isTokenID(tokenID) {
		return fmt.Errorf("revoke token: malformed id %.80q", tokenID)
	}
	if !until.After(s.opts.Now()) || s.Revoked(tokenID) {
		return nil
	}
	project, err := s.admitRevocation(tokenID, by)
	if err != nil {
		return err
	}
	data := jsclient.JSON(revocation{Until: until.UTC(), By: callerOf(by), Project: project})
	return s.overwrite(ctx, kindRevoked+tokenID, data, s.revokedLife(until))
}

// revokedLife returns how long the record of a revocation must last. until is the end of the token.
func (s *Store) revokedLife(until time.Time) time.Duration {
	return max(until.Sub(s.opts.Now()), 0) + revokedSpare
}

// prolong writes records again that would expire before their tokens. Nodes of an earlier version write such records.
func (s *Store) prolong(ctx context.Context) error {
	s.mu.Lock()
	short := s.short
	s.short = nil
	s.mu.Unlock()
	for n, i := range short {
		there, err := s.bucket.Write(ctx, i.Key, i.Value, i.Revision, s.revokedLife(revocationOf(i).Until))
		if errors.Is(err, kv.ErrConflict) {
			continue // another node was faster
		}
		if err != nil {
			s.mu.Lock()
			s.short = append(s.short, short[n:]...)
			s.mu.Unlock()
			return err
		}
		s.learn(there)
	}
	return nil
}

// Revoked reports whether one of the tokens was revoked. It needs no I/O.
func (s *Store) Revoked(tokenIDs ...string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.ContainsFunc(tokenIDs, func(id string) bool { _, ok := s.mirror.revoked[id]; return ok })
}

// Current returns a token's identity with its current permissions: for an access key's token those of the key, and none after the key or
// the secret has expired. The error wraps tenancy.ErrUnauthenticated.
func (s *Store) Current(id tenancy.Identity) (tenancy.Identity, error) {
	if s.Revoked(append(id.Origins[:len(id.Origins):len(id.Origins)], id.TokenID)...) {
		return tenancy.Identity{}, fmt.Errorf("%w: the token was revoked", tenancy.ErrUnauthenticated)
	}
	if id.Session != nil && !s.opts.Now().Before(id.Session.Expires) {
		return tenancy.Identity{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, &tenancy.SessionExpiredError{InFlight: true})
	}
	if id.KeyID == "" {
		return id, nil
	}
	k, err := s.keyOf(id)
	if err != nil && !s.knownToHaveEnded(id) {
		s.Fresh() // another node may just have created or rotated the key
		k, err = s.keyOf(id)
	}
	if err != nil {
		return tenancy.Identity{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, err)
	}
	now := map[tenancy.ProjectID]tenancy.Grant{k.Project: k.Grant()}
	if id.Offers != nil {
		id.Offers = now
		return id, nil
	}
	if !id.Member(k.Project) {
		return tenancy.Identity{}, fmt.Errorf("%w: the token is not for the project of its access key", tenancy.ErrUnauthenticated)
	}
	id.Grants = now
	return id, nil
}

// knownToHaveEnded reports, for an identity that keyOf rejects, whether the mirror has seen its secret end. A poll must return its
// batch without waiting for a refresh, or the delivery could count as a failed attempt.
func (s *Store) knownToHaveEnded(id tenancy.Identity) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if k, ok := s.accessKeyLocked(id.KeyID); ok {
		return id.KeyGeneration <= k.Generation
	}
	return s.mirror.keys[id.KeyID].revision > 0
}

// keyOf returns the access key for which a token was issued, if the key and the secret are still valid.
func (s *Store) keyOf(id tenancy.Identity) (accesskey.Key, error) {
	k, ok := s.AccessKey(id.KeyID)
	if !ok {
		return accesskey.Key{}, fmt.Errorf("the token's access key %s was deleted", id.KeyID)
	}
	if _, ok := k.Until(id.KeyGeneration, s.opts.Now()); !ok {
		return accesskey.Key{}, fmt.Errorf("the token's access key %s, or its secret, has expired", id.KeyID)
	}
	return k, nil
}

func isTokenID(s string) bool {
	return s != "" && len(s) <= 64 && strings.Trim(s, secretLetters+"-") == ""
}
