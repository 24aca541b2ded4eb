package deploy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dms/facade"
	"dms/tenancy"
	"dms/tenancy/accesskey"
	"dms/tenancy/audit"
	"dms/tenancy/registry"
)

// projectRefresh limits the wait for the project list while a request is authenticated.
const projectRefresh = 5 * time.Second

// webIdentity issues and verifies temporary credentials.
type webIdentity struct {
	*credentials
	projects *registry.Registry
	maxLife  time.Duration
}

var _ facade.BasicAuth = (*webIdentity)(nil)

// VerifyWebIdentity implements facade.WebIdentity.
func (w *webIdentity) VerifyWebIdentity(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	id, expires, err := w.providers.VerifyWebIdentity(ctx, raw)
	if err != nil {
		return tenancy.Identity{}, time.Time{}, err
	}
	id, err = w.current(id, foreignTokenID(raw))
	return id, expires, err
}

// IssueTemporary implements facade.WebIdentity.
func (w *webIdentity) IssueTemporary(id tenancy.Identity, sessionName string, notAfter time.Time) (tenancy.TemporaryCredentials, error) {
	session := tenancy.RoleSession{Name: sessionName, Expires: time.Now().Add(w.maxLife)}
	if notAfter.Before(session.Expires) {
		session.Expires = notAfter
	}
	for project := range id.Grants {
		var err error
		if session.ProjectCreated, err = w.projects.Created(project); err != nil {
			return tenancy.TemporaryCredentials{}, err
		}
	}
	id.Session, id.Origins, id.Client = &session, append(slices.Clone(id.Origins), id.TokenID), audit.Clip(id.Client)
	return w.sealer.SealSession(id)
}

// RevokeTemporary implements facade.WebIdentity. The expiry of the credentials is not known, so the revocation lasts as long as any
// credentials can.
func (w *webIdentity) RevokeTemporary(ctx context.Context, keyID string, by tenancy.Identity) error {
	return w.store.Revoke(ctx, keyID, time.Now().Add(tenancy.MaxRoleSession), by)
}

// VerifyRequest implements facade.Signatures. It also rejects temporary credentials that were revoked, or whose project was deleted.
func (w *webIdentity) VerifyRequest(r *http.Request, hosts []string, body func() ([]byte, error)) (tenancy.Identity, error) {
	id, err := w.keys.VerifyRequest(r, hosts, body)
	if err != nil || id.Session == nil {
		return id, err
	}
	if err = w.checkProject(id); errors.Is(err, tenancy.ErrUnauthenticated) {
		ctx, cancel := context.WithTimeout(r.Context(), projectRefresh)
		defer cancel()
		if err = w.projects.Refresh(ctx); err == nil { // another node may just have created the project
			err = w.checkProject(id)
		}
	}
	if err != nil {
		return tenancy.Identity{}, err
	}
	if w.store.Revoked(id.TokenID) || w.store.Revoked(id.Origins...) {
		return tenancy.Identity{}, fmt.Errorf("%w: %w: it was revoked", tenancy.ErrUnauthenticated, accesskey.ErrSessionToken)
	}
	return id, nil
}

// checkProject checks that the project of temporary credentials is still the one for which they were issued. Otherwise they could
// enter a later project with the same ID.
func (w *webIdentity) checkProject(id tenancy.Identity) error {
	for project := range id.Grants {
		created, err := w.projects.Created(project)
		if errors.Is(err, tenancy.ErrNoProject) || err == nil && !created.Equal(id.Session.ProjectCreated) {
			return fmt.Errorf("%w: %w: its project was deleted", tenancy.ErrUnauthenticated, accesskey.ErrSessionToken)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
