package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/auth/accesskey"
)

// projectRefresh limits the wait for the project list while a request is authenticated.
const projectRefresh = 5 * time.Second

// VerifyWebIdentity implements ports.Credentials.
func (c *Credentials) VerifyWebIdentity(ctx context.Context, raw string) (tenancy.Identity, time.Time, error) {
	id, expires, err := c.Providers.VerifyWebIdentity(ctx, raw)
	return c.currentForeign(raw, id, expires, err)
}

// IssueTemporary implements ports.Credentials.
func (c *Credentials) IssueTemporary(id tenancy.Identity, sessionName string, notAfter time.Time) (tenancy.TemporaryCredentials, error) {
	session := tenancy.RoleSession{Name: sessionName, Expires: time.Now().Add(c.maxTTL)}
	if notAfter.Before(session.Expires) {
		session.Expires = notAfter
	}
	for project := range id.Grants {
		var err error
		if session.ProjectCreated, err = c.projects.Created(project); err != nil {
			return tenancy.TemporaryCredentials{}, err
		}
	}
	id.Session, id.Origins, id.Client = &session, append(slices.Clone(id.Origins), id.TokenID), audit.Clip(id.Client)
	return c.sealer.SealSession(id)
}

// RevokeTemporary implements ports.Credentials. The expiry is unknown, so the revocation lasts for the maximum lifetime.
func (c *Credentials) RevokeTemporary(ctx context.Context, keyID string, by tenancy.Identity) error {
	return c.store.Revoke(ctx, keyID, time.Now().Add(tenancy.MaxRoleSession), by)
}

// checkProject keeps temporary credentials out of a later project with the same ID.
func (c *Credentials) checkProject(id tenancy.Identity) error {
	for project := range id.Grants {
		created, err := c.projects.Created(project)
		if errors.Is(err, tenancy.ErrNoProject) || err == nil && !created.Equal(id.Session.ProjectCreated) {
			return fmt.Errorf("%w: %w: its project was deleted", tenancy.ErrUnauthenticated, accesskey.ErrSessionToken)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
