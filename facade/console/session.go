package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"dms/tenancy"
)

type sessionInfo struct {
	Subject  string        `json:"subject"`
	Name     string        `json:"name"`
	Issuer   string        `json:"issuer"`
	Provider string        `json:"provider"`
	Operator bool          `json:"operator"`
	Projects []projectInfo `json:"projects"`
	Started  time.Time     `json:"started_at"`
	// Expires is when the session expires if it is not used, and Ends when it expires in any case.
	Expires   time.Time      `json:"expires_at"`
	Ends      time.Time      `json:"ends_at"`
	Words     string         `json:"words"`
	Providers []providerInfo `json:"providers"`
}

type projectInfo struct {
	ID    tenancy.ProjectID `json:"id"`
	Name  string            `json:"name"`
	Roles []tenancy.Role    `json:"roles"`
	// Queues has the permissions of a queue-scoped access key, by queue ID.
	Queues map[string][]string `json:"queues,omitempty"`
}

type providerInfo struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// showSession returns the signed-in user. It does not count as a use of the session.
func (c *Console) showSession(w http.ResponseWriter, r *http.Request) {
	secret := c.cookie(r, sessionCookie)
	if secret == "" {
		c.nobody(w, "signed_out", "you are not signed in")
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), signInWithin)
	defer cancel()
	one, id, err := c.find(ctx, secret)
	switch {
	case err == nil:
		answer(w, http.StatusOK, "application/json", c.info(one, id))
	case errors.Is(err, tenancy.ErrExpired):
		c.setCookie(w, sessionCookie, "", 0, http.SameSiteStrictMode)
		c.nobody(w, "session_ended", "the session has ended: sign in again")
	case errors.Is(err, tenancy.ErrUnauthenticated):
		c.setCookie(w, sessionCookie, "", 0, http.SameSiteStrictMode)
		c.nobody(w, "session_refused", "your credential is no longer valid: sign in again")
	default:
		c.unavailable(ctx, w, "session lookup failed", err, "sessions are temporarily unavailable: try again")
	}
}

func (c *Console) info(one tenancy.Session, id tenancy.Identity) sessionInfo {
	info := sessionInfo{
		Subject: id.Subject, Name: cmp.Or(id.Name, id.Subject), Issuer: id.Issuer, Provider: one.Provider, Operator: id.Operates(),
		Projects: []projectInfo{}, Providers: c.offered(), Started: one.Started.Truncate(time.Second),
		Ends: c.o.Sessions.End(one).Truncate(time.Second), Expires: c.o.Sessions.Idle(one).Truncate(time.Second),
	}
	if one.Refresh == "" && one.Expires.Before(info.Ends) {
		info.Ends = one.Expires.UTC().Truncate(time.Second)
	}
	if info.Ends.Before(info.Expires) {
		info.Expires = info.Ends
	}
	clock := func(t time.Time) string { return t.UTC().Format("15:04 UTC") }
	info.Words = fmt.Sprintf("The session expires at %s if idle, and at %s at the latest.", clock(info.Expires), clock(info.Ends))
	if !info.Expires.Before(info.Ends) {
		info.Words = fmt.Sprintf("The session expires at %s.", clock(info.Ends))
	}
	for _, project := range slices.Sorted(maps.Keys(id.Grants)) {
		grant := id.Grants[project]
		info.Projects = append(info.Projects, projectInfo{
			ID: project, Name: cmp.Or(c.o.ProjectName(project), grant.Name, string(project)), Roles: append([]tenancy.Role{}, grant.Roles...),
			Queues: tenancy.PermissionNames(grant.Queues),
		})
	}
	slices.SortStableFunc(info.Projects, func(a, b projectInfo) int { return cmp.Compare(a.Name, b.Name) })
	return info
}

func (c *Console) offered() []providerInfo {
	all := make([]providerInfo, len(c.providers))
	for i, p := range c.providers {
		all[i] = providerInfo{p.ID, cmp.Or(p.Name, p.ID)}
	}
	return all
}

// nobody responds that no user is signed in, and lists the providers.
func (c *Console) nobody(w http.ResponseWriter, code, detail string) {
	c.problem(w, http.StatusUnauthorized, code, detail, map[string]any{"providers": c.offered(), "access_keys": c.o.AccessKeys != nil})
}

// signOut ends the session here. It tells the browser where to end the session at the provider.
func (c *Console) signOut(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), signInWithin)
	defer cancel()
	ended := struct {
		LogoutURL *string `json:"logout_url"`
	}{}
	if secret := c.cookie(r, sessionCookie); secret != "" {
		one, err := c.o.Sessions.Find(ctx, secret)
		var who tenancy.Identity
		if err == nil {
			ended.LogoutURL = c.leave(ctx, w, r, one)
			who, _, _ = c.verify(ctx, one) // the zero identity if the tokens have expired
		}
		if err == nil || errors.Is(err, tenancy.ErrUnavailable) {
			err = c.o.Sessions.Stop(ctx, secret)
		}
		if err != nil && !errors.Is(err, tenancy.ErrNoSession) {
			c.unavailable(ctx, w, "failed to delete a session", err, "sign-out failed: try again")
			return
		}
		c.record(ctx, signOut, who)
	}
	c.setCookie(w, sessionCookie, "", 0, http.SameSiteStrictMode)
	answer(w, http.StatusOK, "application/json", ended)
}

// Cookie names. With the prefix, browsers accept a cookie only over TLS and from this host, not from others in the domain.
const (
	hostOnly      = "__Host-"
	sessionCookie = "dms-session"
	signInCookie  = "dms-sign-in"
	logoutCookie  = "dms-sign-out"
)

// cookieName differs between services on one host, because browsers send a cookie to all ports.
func (c *Console) cookieName(name string) string {
	if c.o.Instance != "" {
		name += "-" + c.o.Instance
	}
	if c.o.Secure {
		return hostOnly + name
	}
	return name
}

// setCookie sets a cookie that scripts cannot read; an empty value removes it.
func (c *Console) setCookie(w http.ResponseWriter, name, value string, ttl time.Duration, site http.SameSite) {
	k := &http.Cookie{
		Name: c.cookieName(name), Value: value, Path: "/", HttpOnly: true, Secure: c.o.Secure, SameSite: site,
		MaxAge: int(ttl / time.Second),
	}
	if value == "" {
		k.MaxAge = -1
	}
	http.SetCookie(w, k)
}

// cookie returns the value of the cookie, or "". If there are two, a third party has set one, and neither counts.
func (c *Console) cookie(r *http.Request, name string) string {
	found := r.CookiesNamed(c.cookieName(name))
	if len(found) != 1 {
		return ""
	}
	return found[0].Value
}
