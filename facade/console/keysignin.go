package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/token"
)

const (
	// keyProvider marks sessions that were started with an access key. It is not a valid provider ID.
	keyProvider = "access key"
	// maxSignInBody limits the request in bytes.
	maxSignInBody = 4 << 10
)

// AccessKeys exchanges access keys for tokens, which Tokens accepts until the key is revoked.
type AccessKeys interface {
	// VerifySecret returns the key's identity and its expiry, or the zero time. source is the client's address.
	VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error)
	Issue(id tenancy.Identity, notAfter time.Time) (token string, expires time.Time, err error)
	// Project returns a project without I/O.
	Project(tenancy.ProjectID) (tenancy.Project, error)
}

var errBoundOnly = fmt.Errorf("%w: the project is bound_only", tenancy.ErrUnauthenticated)

func (c *Console) signInWithKey(w http.ResponseWriter, r *http.Request) {
	var key struct {
		ID     string `json:"access_key"`
		Secret string `json:"secret"`
	}
	// An HTML form cannot send this content type.
	if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") ||
		json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInBody)).Decode(&key) != nil || key.ID == "" || key.Secret == "" {
		c.problem(w, http.StatusBadRequest, "bad_request", `expected application/json with "access_key" and "secret"`, nil)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), signInWithin)
	defer cancel()
	id, expires, err := c.o.AccessKeys.VerifySecret(strings.TrimSpace(key.ID), strings.TrimSpace(key.Secret), r.RemoteAddr)
	if err == nil {
		err = c.startKeySession(ctx, w, r, id, expires)
	}
	reject := func(status int, code, detail string) {
		c.rejection(ctx, code, id)
		c.problem(w, status, code, detail, nil)
	}
	switch {
	case err == nil:
		w.WriteHeader(http.StatusNoContent)
	case errors.Is(err, errBoundOnly):
		reject(http.StatusForbidden, "bound_only", "this project accepts only tokens that are bound to a client certificate")
	case errors.Is(err, errTooManySignIns):
		w.Header().Set("Retry-After", "60")
		reject(http.StatusTooManyRequests, "too_many_sign_ins", err.Error())
	case errors.Is(err, tenancy.ErrUnauthenticated), errors.Is(err, tenancy.ErrExpired):
		reject(http.StatusUnauthorized, "invalid_key", "invalid access key ID or secret")
	default:
		c.unavailable(ctx, w, "access key sign-in failed", err, "sign-in is temporarily unavailable: try again")
	}
}

func (c *Console) startKeySession(ctx context.Context, w http.ResponseWriter, r *http.Request, id tenancy.Identity, notAfter time.Time) (err error) {
	if err := c.admitKey(id); err != nil {
		return err
	}
	if !c.signIns.allow(id, c.o.Now()) {
		return errTooManySignIns
	}
	if notAfter.IsZero() {
		notAfter = c.o.Now().Add(token.MaxTTL)
	}
	one := tenancy.Session{Provider: keyProvider}
	if one.Access, one.Expires, err = c.o.AccessKeys.Issue(id, notAfter); err != nil {
		return err
	}
	return c.start(ctx, w, r, one, id)
}

// admitKey checks that an access key may start or continue a session.
func (c *Console) admitKey(id tenancy.Identity) error {
	if c.o.AccessKeys == nil {
		return fmt.Errorf("%w: access key sign-in is disabled", tenancy.ErrUnauthenticated)
	}
	for project := range id.Grants {
		switch p, err := c.o.AccessKeys.Project(project); {
		case errors.Is(err, tenancy.ErrNoProject): // not provisioned yet; the API decides on first use
		case err != nil:
			return fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
		case p.BoundOnly:
			return errBoundOnly
		}
	}
	return nil
}

// Sign-ins per minute on each node. An owner is an access key or a user.
const (
	ownerSignIns   = 60
	projectSignIns = 600
)

var errTooManySignIns = errors.New("too many sign-ins: try again in a minute")

func ownerOf(id tenancy.Identity) string { return id.Issuer + " " + id.Subject }

// signInCounter counts accepted sign-ins in windows of one minute.
type signInCounter struct {
	mu       sync.Mutex
	since    time.Time
	owners   map[string]int
	projects map[tenancy.ProjectID]int
}

// allow counts a sign-in against the caller's first project with room, so that a busy project does not block the others.
func (s *signInCounter) allow(id tenancy.Identity, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.since) >= time.Minute {
		s.since, s.owners, s.projects = now, make(map[string]int), make(map[tenancy.ProjectID]int)
	}
	owner := ownerOf(id)
	for _, project := range slices.Sorted(maps.Keys(id.Grants)) {
		if s.owners[owner] < ownerSignIns && s.projects[project] < projectSignIns {
			s.owners[owner]++
			s.projects[project]++
			return true
		}
	}
	return false
}
