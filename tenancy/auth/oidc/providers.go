package oidc

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/tenancy"
)

// Set verifies the tokens of several providers. It is safe for concurrent use.
type Set struct {
	byID     map[string]*Verifier
	byIssuer map[string]*Verifier
}

// NewSet returns a set of verifiers with different ids and issuers. Close closes them. An empty set rejects every token.
func NewSet(verifiers ...*Verifier) (*Set, error) {
	s := &Set{byID: make(map[string]*Verifier), byIssuer: make(map[string]*Verifier)}
	for _, v := range verifiers {
		if _, ok := s.byID[v.ID()]; ok {
			return nil, fmt.Errorf("identity provider %s occurs twice", v.ID())
		}
		if other, ok := s.byIssuer[v.Issuer()]; ok {
			return nil, fmt.Errorf("identity providers %s and %s have the same issuer", other.ID(), v.ID())
		}
		s.byID[v.ID()], s.byIssuer[v.Issuer()] = v, v
	}
	return s, nil
}

func (s *Set) Close() {
	for _, v := range s.byID {
		v.Close()
	}
}

// Verify calls Verifier.Verify of the token's issuer. That name is still unverified, so it only selects the verifier.
func (s *Set) Verify(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	if len(raw) > maxToken {
		return reject(fmt.Errorf("token has %d bytes, more than %d", len(raw), maxToken))
	}
	sum := digest(presented{raw: raw})
	// Searching all caches is faster than parsing the token's issuer.
	for _, v := range s.byID {
		if id, expires, ok := v.recall(sum); ok {
			return id, expires, nil
		}
	}
	v, err := s.issuerOf(raw)
	if err != nil {
		return reject(err)
	}
	return v.verify(ctx, presented{raw: raw}, sum)
}

func (s *Set) issuerOf(raw string) (*Verifier, error) {
	issuer := unverifiedIssuer(raw)
	if issuer == "" {
		return nil, errors.New("the token is not a JWT with an iss claim; opaque and encrypted tokens are not accepted")
	}
	v, ok := s.byIssuer[issuer]
	if !ok {
		return nil, errors.New("unknown token issuer: no identity provider has exactly the issuer in the iss claim")
	}
	return v, nil
}

// Verified returns how many tokens were found in the cache, and how many were verified, valid or not, since the start.
func (s *Set) Verified() (recalled, verified int64) {
	for _, v := range s.byID {
		recalled += v.memory.recalled.Load()
		verified += v.memory.verified.Load()
	}
	return recalled, verified
}

// VerifyIDToken is Verifier.VerifyIDToken of the provider with the id.
func (s *Set) VerifyIDToken(ctx context.Context, provider, raw string) (tenancy.Identity, time.Time, error) {
	return s.VerifyWithUserInfo(ctx, provider, raw, "")
}

func reject(err error) (tenancy.Identity, time.Time, error) {
	return tenancy.Identity{}, time.Time{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, err)
}

func unverifiedIssuer(raw string) string {
	_, o := unverifiedClaims(raw)
	return o.told("iss")
}

// unverifiedClaims returns nil if the token has no readable claims.
func unverifiedClaims(raw string) ([]byte, object) {
	parts := strings.Split(raw, ".")
	if len(parts) != 3 {
		return nil, nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return nil, nil
	}
	o, err := readObject(payload)
	if err != nil {
		return nil, nil
	}
	return payload, o
}
