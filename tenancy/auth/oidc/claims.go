package oidc

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dms/tenancy"
)

// isIDToken looks for claims that only ID tokens have. Keycloak has a type claim; before version 25 its access tokens had a nonce.
func (o object) isIDToken() bool {
	for _, name := range []string{"at_hash", "c_hash", "s_hash"} {
		if _, ok := o[name]; ok {
			return true
		}
	}
	kind := o.told("typ")
	_, nonce := o["nonce"]
	return kind == "ID" || nonce && kind != "Bearer"
}

// checkAccessToken rejects ID tokens. The configured expression replaces the built-in test.
func (v *Verifier) checkAccessToken(h header, payload []byte, o object) error {
	if set, err := v.mapping.CheckAccessToken(payload); set {
		return err
	}
	if !h.isAccess() && o.isIDToken() {
		return errors.New("an ID token cannot be used as an access token; if this is an access token, set claims.access_token")
	}
	return nil
}

func (v *Verifier) audienceClaim(o object) string {
	if o["aud"] == nil && v.o.ClientIDAsAudience {
		return "client_id"
	}
	return "aud"
}

func (v *Verifier) checkAudience(o object) error {
	claim := v.audienceClaim(o)
	if o[claim] == nil {
		return fmt.Errorf("the token has no %s claim", claim)
	}
	audience, err := o.texts(claim)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(audience, func(a string) bool { return slices.Contains(v.o.Audience, a) }) {
		return fmt.Errorf("audience mismatch: %s has none of %q", claim, v.o.Audience)
	}
	return nil
}

// identity checks the token's own claims, o, and returns the identity that the expressions find in payload.
func (v *Verifier) identity(payload []byte, o object) (tenancy.Identity, time.Time, error) {
	fail := func(err error) (tenancy.Identity, time.Time, error) {
		return tenancy.Identity{}, time.Time{}, err
	}
	var issuer string
	if err := o.text("iss", &issuer); err != nil {
		return fail(err)
	}
	if issuer != v.o.Issuer { // go-oidc makes an exception for one issuer
		return fail(errors.New("issuer mismatch"))
	}
	if err := v.checkAudience(o); err != nil {
		return fail(err)
	}
	certificate, err := readConfirmation(o["cnf"])
	if err != nil {
		return fail(err)
	}
	id, err := v.mapping.Identity(payload)
	if err != nil {
		return fail(fmt.Errorf("claims: %w", err))
	}
	id.Issuer, id.Certificate = issuer, certificate
	// The client is for the audit trail only, so it may be missing or of another type.
	if id.Client = o.told("client_id"); id.Client == "" {
		id.Client = o.told("azp")
	}
	// The times are checked last, so that only an otherwise valid token is reported as expired.
	expires, err := v.checkTimes(o, v.o.Now())
	if err != nil {
		return fail(err)
	}
	return id, expires, nil
}

// told returns an informational claim, or "" if there is none.
func (o object) told(name string) string {
	var s string
	if o.text(name, &s) != nil {
		return ""
	}
	return s
}

// readConfirmation returns the certificate that the token is bound to (RFC 8705), or zero. It rejects other bindings, whose possession the
// service cannot check.
func readConfirmation(raw json.RawMessage) (tenancy.Thumbprint, error) {
	if raw == nil {
		return tenancy.Thumbprint{}, nil
	}
	fail := errors.New("token is bound to something other than a certificate")
	var methods object
	if raw[0] != '{' || json.Unmarshal(raw, &methods) != nil || len(methods) != 1 {
		return tenancy.Thumbprint{}, fail
	}
	var text string
	if methods.text("x5t#S256", &text) != nil || text == "" {
		return tenancy.Thumbprint{}, fail
	}
	return tenancy.ParseThumbprint(text)
}

// checkTimes returns until when the token is accepted. Begin and end may differ by the skew, because clocks differ.
func (v *Verifier) checkTimes(o object, now time.Time) (time.Time, error) {
	expires, ok, err := o.date("exp")
	if err != nil {
		return time.Time{}, err
	}
	if !ok {
		return time.Time{}, errors.New("no exp")
	}
	issued, hasIssued, err := o.date("iat")
	if err != nil {
		return time.Time{}, err
	}
	start, hasStart, err := o.date("nbf")
	if err != nil {
		return time.Time{}, err
	}
	end := expires.Add(v.o.Skew)
	switch {
	case hasIssued && issued.After(now.Add(v.o.Skew)):
		return time.Time{}, errors.New("iat is in the future")
	case hasStart && start.After(now.Add(v.o.Skew)):
		return time.Time{}, errors.New("nbf is in the future")
	case hasIssued && expires.Sub(issued) > v.o.TTL:
		return time.Time{}, fmt.Errorf("lifetime %s exceeds %s (max_lifetime)", expires.Sub(issued), v.o.TTL)
	case !hasIssued && expires.Sub(now) > v.o.TTL:
		return time.Time{}, fmt.Errorf("exp is more than %s away and there is no iat", v.o.TTL)
	case !now.Before(end):
		return time.Time{}, fmt.Errorf("%w at %s", tenancy.ErrExpired, expires.Format(time.RFC3339))
	}
	return end, nil
}
