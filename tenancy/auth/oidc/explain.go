package oidc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/claims"
)

// Explanation shows why a token is accepted or rejected. It quotes claims, so it must not be logged or sent to the caller.
type Explanation struct {
	Issuer   string   // as the token names it
	Provider string   // "" if no provider has that issuer
	Claims   []string // names of the token's claims
	Checks   []Check
	// Identity is the result of the expressions, even if a check has failed.
	Identity tenancy.Identity
	// Bearer and Exchange are the errors of Verify and VerifyIDToken.
	Bearer, Exchange error
}

type Check struct {
	Name   string `json:"name"`
	Passed bool   `json:"passed"`
	Detail string `json:"detail"`
}

// Explain verifies a token and reports every check, including those after the first failure.
func (s *Set) Explain(ctx context.Context, raw string) Explanation {
	payload, o := unverifiedClaims(raw)
	e := Explanation{Issuer: o.told("iss"), Claims: slices.Sorted(maps.Keys(o))}
	v, err := s.issuerOf(raw)
	if err != nil {
		e.add("issuer", fmt.Sprintf("configured: %q", slices.Sorted(maps.Keys(s.byIssuer))), err)
		e.Bearer, e.Exchange = err, err
		return e
	}
	e.Provider = v.ID()
	e.add("issuer", e.Issuer, nil)
	_, _, e.Bearer = v.Verify(ctx, raw)
	_, _, e.Exchange = v.VerifyIDToken(ctx, raw)

	h, err := readHeader(raw)
	if err != nil {
		e.add("header", "", err)
	} else {
		_, _, err := v.checkSignature(ctx, raw, h)
		if errors.Is(err, tenancy.ErrUnavailable) {
			err = cmp.Or(v.keys.lastFailure(), err)
		}
		e.add("signature", fmt.Sprintf("alg %s, kid %q", h.Algorithm, h.KeyID), err)
		e.add("type", "access token", cmp.Or(h.checkType(v.o.RequireAccessType), v.checkAccessToken(h, payload, o)))
	}
	claim := v.audienceClaim(o)
	audience, _ := o.texts(claim) // checkAudience reports the error
	e.add("audience", fmt.Sprintf("%s is %q", claim, audience), v.checkAudience(o))
	expires, _, _ := o.date("exp") // checkTimes reports the error
	_, err = v.checkTimes(o, v.o.Now())
	e.add("lifetime", "exp is "+expires.Format(time.RFC3339), err)
	certificate, err := readConfirmation(o["cnf"])
	if o["cnf"] != nil {
		e.add("binding", "the caller must present the client certificate named in cnf", err)
	}
	rules, id, err := v.mapping.Explain(payload)
	for _, r := range rules {
		e.add(r.Name, strings.Join(strings.Fields(r.Expression), " "), r.Err)
	}
	e.add("claims", "subject, name and projects", err)
	id.Certificate = certificate
	e.Identity = id
	return e
}

func (e *Explanation) add(name, detail string, err error) {
	if err != nil {
		reason := strings.TrimPrefix(claims.Describe(err), name+": ")
		if detail != "" {
			reason += " [" + detail + "]"
		}
		detail = reason
	}
	e.Checks = append(e.Checks, Check{name, err == nil, detail})
}
