package oidc

import (
	"context"
	"fmt"
	"time"

	"dms/tenancy"
)

// VerifyWebIdentity is Verifier.VerifyIDToken of the provider that the token names as its issuer.
func (s *Set) VerifyWebIdentity(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	if len(raw) > maxToken {
		return refuse(fmt.Errorf("token has %d bytes, more than %d", len(raw), maxToken))
	}
	v, err := s.issuerOf(raw)
	if err != nil {
		return refuse(err)
	}
	return v.VerifyIDToken(ctx, raw)
}
