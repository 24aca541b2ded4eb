package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/base/tick"
)

const (
	// refreshBefore is how early tokens are renewed, at most half their lifetime. refreshFor is how long one node excludes the others.
	refreshBefore = 2 * time.Minute
	refreshFor    = 20 * time.Second
	refreshPoll   = 200 * time.Millisecond
)

// Caller returns the identity of the cookie's session, and false without a cookie. The error wraps tenancy.ErrExpired (session ended),
// ErrUnavailable (unknown now) or ErrUnauthenticated. The caller must check that the request comes from this site.
func (c *Console) Caller(r *http.Request) (tenancy.Identity, bool, error) {
	secret := c.cookie(r, sessionCookie)
	if secret == "" {
		return tenancy.Identity{}, false, nil
	}
	_, id, err := c.find(r.Context(), secret)
	if err != nil {
		return tenancy.Identity{}, true, err
	}
	return id, true, nil
}

// Presented reports whether the request has a credential, valid or not: a session cookie or an access key.
func (c *Console) Presented(r *http.Request) bool {
	return c.cookie(r, sessionCookie) != "" || r.Method == http.MethodPost && r.URL.Path == sessionPath
}

// UsedBy records a use of the request's session, so that it does not expire.
func (c *Console) UsedBy(r *http.Request) {
	// An open page is no use of the session.
	if strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
		return
	}
	secret := c.cookie(r, sessionCookie)
	if one, err := c.o.Sessions.Find(r.Context(), secret); err == nil {
		c.o.Sessions.Use(r.Context(), secret, one)
	}
}

// find returns the session and its owner. It renews the tokens if they are about to end.
func (c *Console) find(ctx context.Context, secret string) (tenancy.Session, tenancy.Identity, error) {
	one, err := c.o.Sessions.Find(ctx, secret)
	if err == nil {
		one, err = c.renewed(ctx, secret, one)
	}
	if errors.Is(err, tenancy.ErrNoSession) {
		err = fmt.Errorf("%w: %w", tenancy.ErrExpired, err)
	}
	if err != nil {
		return tenancy.Session{}, tenancy.Identity{}, err
	}
	id, _, err := c.verify(ctx, one)
	return one, id, err
}

// verify returns the owner of the session, by its tokens.
func (c *Console) verify(ctx context.Context, one tenancy.Session) (tenancy.Identity, time.Time, error) {
	if one.ByID && one.UserInfo != "" {
		return c.o.Tokens.VerifyWithUserInfo(ctx, one.Provider, one.ID, one.UserInfo)
	}
	if one.ByID {
		return c.o.Tokens.VerifyIDToken(ctx, one.Provider, one.ID)
	}
	id, expires, err := c.o.Tokens.VerifyToken(ctx, one.Access)
	if err == nil && one.Provider == keyProvider {
		err = c.admitKey(id)
	}
	return id, expires, err
}

// judge selects the token that identifies the caller: the access token, unless only the provider can read it.
func (c *Console) judge(ctx context.Context, p *provider, one tenancy.Session) (tenancy.Session, tenancy.Identity, error) {
	one.ByID, one.UserInfo, one.Received = false, "", c.o.Now().UTC()
	id, end, err := c.verify(ctx, one)
	if errors.Is(err, tenancy.ErrUnauthenticated) && one.ID != "" {
		one.ByID = true
		var second error
		if p.UserInfo {
			if one.UserInfo, second = p.fetchUserInfo(ctx, one.Access); second != nil {
				return one, id, second
			}
		}
		if id, end, second = c.verify(ctx, one); second != nil {
			return one, id, fmt.Errorf("access token: %w; ID token: %w", err, second)
		}
		err = nil
	}
	one.Expires = end
	return one, id, err
}

// renewed renews expiring tokens. Many refresh tokens work only once, so one node renews while the others use the old tokens.
func (c *Console) renewed(ctx context.Context, secret string, one tenancy.Session) (tenancy.Session, error) {
	for {
		now := c.o.Now()
		left := one.Expires.Sub(now)
		switch {
		case left > min(refreshBefore, one.Expires.Sub(one.Received)/2) && left > 0, one.Refresh == "" && left > 0:
			return one, nil
		case one.Refresh == "":
			return one, fmt.Errorf("%w at %s, and there is no refresh token", tenancy.ErrExpired, one.Expires.Format(time.RFC3339))
		case now.Before(one.Refreshing) && left > 0:
			return one, nil // another node is renewing it
		case now.Before(one.Refreshing):
			if !tick.Sleep(ctx, refreshPoll) {
				return one, fmt.Errorf("%w: the session is being renewed", tenancy.ErrUnavailable)
			}
		default:
			mine, err := c.o.Sessions.Change(ctx, secret, func(there tenancy.Session) (tenancy.Session, error) {
				if there.Refresh != one.Refresh || c.o.Now().Before(there.Refreshing) {
					return there, errOthers
				}
				there.Refreshing = c.o.Now().Add(refreshFor).UTC()
				return there, nil
			})
			if err == nil {
				return c.renew(ctx, secret, mine)
			}
			if !errors.Is(err, errOthers) {
				if left > 0 && !errors.Is(err, tenancy.ErrNoSession) {
					return one, nil
				}
				return one, err
			}
		}
		var err error
		if one, err = c.look(ctx, secret); err != nil {
			return one, err
		}
	}
}

var (
	errOthers = errors.New("another node is refreshing the session")
	errLook   = errors.New("only looked")
)

// look reads the session from the store, not from memory.
func (c *Console) look(ctx context.Context, secret string) (one tenancy.Session, err error) {
	_, err = c.o.Sessions.Change(ctx, secret, func(there tenancy.Session) (tenancy.Session, error) {
		one = there
		return there, errLook
	})
	if errors.Is(err, errLook) {
		err = nil
	}
	return one, err
}

func (c *Console) renew(ctx context.Context, secret string, one tenancy.Session) (tenancy.Session, error) {
	p := c.chosen(one.Provider)
	if p == nil {
		return one, fmt.Errorf("%w: its identity provider is no longer configured", tenancy.ErrExpired)
	}
	// The refresh token works only once, so this must continue if the client disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), refreshFor-time.Second)
	defer cancel()
	spent := one.Refresh
	token, err := p.refresh(ctx, spent)
	var next tenancy.Session
	if err == nil {
		next = one
		next.Access, next.Refresh, next.ID = token.AccessToken, cmp.Or(token.RefreshToken, one.Refresh), cmp.Or(oidc.IDToken(token), one.ID)
		next, _, err = c.judge(ctx, p, next)
	}
	switch {
	case errors.Is(err, errRejected), errors.Is(err, tenancy.ErrUnauthenticated):
		c.o.Log.LogAttrs(ctx, slog.LevelInfo, "token refresh failed; ending the console session", slog.Any("err", err))
		if one.Expires.After(c.o.Now()) {
			// The tokens are still valid for a while, and cannot be renewed.
			return c.o.Sessions.Change(ctx, secret, func(there tenancy.Session) (tenancy.Session, error) {
				there.Refresh, there.Refreshing = "", time.Time{}
				return there, nil
			})
		}
		return one, fmt.Errorf("%w: %w", tenancy.ErrExpired, errors.Join(err, c.o.Sessions.Stop(ctx, secret)))
	case err != nil:
		if next.Refresh != "" && next.Refresh != spent {
			// The provider has rotated the refresh token, so the next attempt needs the new one.
			_, stored := c.o.Sessions.Change(ctx, secret, func(there tenancy.Session) (tenancy.Session, error) {
				there.Refresh = next.Refresh
				return there, nil
			})
			err = errors.Join(err, stored)
		}
		if one.Expires.After(c.o.Now()) {
			return one, nil // the provider may be back before they end
		}
		return one, fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
	}
	return c.o.Sessions.Change(ctx, secret, func(there tenancy.Session) (tenancy.Session, error) {
		there.Access, there.ID, there.Refresh = next.Access, next.ID, next.Refresh
		there.UserInfo, there.Received = next.UserInfo, next.Received
		there.ByID, there.Expires, there.Refreshing = next.ByID, next.Expires, time.Time{}
		return there, nil
	})
}
