package keystore

import (
	"errors"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// No access key, stored or temporary, yields a secret or a permission that outlives it. A token counts as the key or user that it was issued for.
// In this file, the zero time means never.

// callerEnd returns when the secret behind the caller's credential expires. Users of an identity provider do not expire.
func (s *Store) callerEnd(by tenancy.Identity, now time.Time) (time.Time, error) {
	if by.Session != nil {
		return by.Session.Expires, nil
	}
	if by.KeyID == "" {
		return time.Time{}, nil
	}
	k, ok := s.AccessKey(by.KeyID)
	if !ok {
		return time.Time{}, errcode.Wrap(errcode.AccessDenied, errors.New("the calling access key was deleted"))
	}
	until, ok := k.Until(by.KeyGeneration, now)
	if !ok {
		return time.Time{}, errcode.Wrap(errcode.AccessDenied, errors.New("the calling access key has expired"))
	}
	return until, nil
}

// outlives reports whether a is later than b.
func outlives(a, b time.Time) bool { return !b.IsZero() && (a.IsZero() || a.After(b)) }

// checkEndsWith rejects an action on a key that expires later than the caller's secret.
func (s *Store) checkEndsWith(by tenancy.Identity, expires, now time.Time, action string) error {
	end, err := s.callerEnd(by, now)
	if err == nil && outlives(expires, end) {
		return errcode.Errorf(errcode.AccessDenied, "the caller's secret expires at %s and cannot %s a key that is valid for longer", end.UTC().Format(time.RFC3339), action)
	}
	return err
}

// boundedEnd returns the expiry of a key that is to expire at the wanted time, or as late as allowed if that is zero.
func (s *Store) boundedEnd(by tenancy.Identity, wanted, now time.Time) (time.Time, error) {
	latest, err := s.callerEnd(by, now)
	if longest := now.Add(s.opts.MaxTTL); s.opts.MaxTTL > 0 && outlives(latest, longest) {
		latest = longest
	}
	switch {
	case err != nil || wanted.IsZero():
		return latest, err
	case outlives(wanted, latest):
		return time.Time{}, errcode.Errorf(errcode.BadManageBody, "the key must expire by %s", latest.Format(time.RFC3339))
	}
	return wanted, nil
}
