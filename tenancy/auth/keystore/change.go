package keystore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/kv"
)

// MaxOverlap is the longest time for which the old secret stays valid after a rotation.
const MaxOverlap = 7 * 24 * time.Hour

// changeAttempts is how often a change is tried when other nodes change the same record.
const changeAttempts = 10

// errRotated ends a change without a write, because an earlier attempt of the request has rotated the key.
var errRotated = errors.New("the request has already rotated the key")

// Create creates a key and returns its secret, which cannot be read later. The key cannot exceed the caller's permissions, nor outlive the
// caller's access key.
func (s *Store) Create(ctx context.Context, p tenancy.Project, by tenancy.Identity, n tenancy.NewAccessKey) (tenancy.AccessKey, accesskey.Secret, error) {
	now := s.now()
	if err := n.Validate(now); err != nil {
		return tenancy.AccessKey{}, "", errcode.Errorf(errcode.BadManageBody, "%s", err)
	}
	if err := mayGive(by, p.ID, n.KeyScope); err != nil {
		return tenancy.AccessKey{}, "", err
	}
	expires, err := s.boundedEnd(by, n.Expires, now)
	if err != nil {
		return tenancy.AccessKey{}, "", err
	}
	id, secret := random(idLetters, idLength), accesskey.Secret(random(secretLetters, secretLength))
	if n.Request != "" {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s", p.ID, by.Issuer, by.Subject, n.Request))
		id = base32.StdEncoding.EncodeToString(sum[:])[:idLength]
		switch e, err := s.find(ctx, p.ID, id); {
		case err == nil && e.unusable == nil && e.rec.Generation == 0 && now.Sub(e.rec.Created) < tenancy.RetryWindow:
			return e.describe(id, time.Time{}), e.key.Secret, nil
		case err == nil:
			return tenancy.AccessKey{}, "", errcode.Errorf(errcode.KeyReused, "this request has already created the access key %s; rotate it to get a secret", id)
		case errors.Is(err, tenancy.ErrUnavailable):
			return tenancy.AccessKey{}, "", err
		}
	}
	if err := s.room(ctx, p.ID, tenancy.MaxAccessKeys-1); err != nil {
		return tenancy.AccessKey{}, "", err
	}
	if err := s.admitTombstone(p.ID); err != nil {
		return tenancy.AccessKey{}, "", err
	}
	rec := record{
		Project: p.ID, ProjectName: p.Name, Description: n.Description, BasicAuth: n.BasicAuth,
		Created: now, CreatedBy: by.Subject, Expires: expires, Secret: s.boxes.Append(nil, []byte(secret), bound(p.ID, id, 0)),
	}
	rec.Roles, rec.Queues = n.Roles, tenancy.PermissionNames(n.Queues)
	e, err := s.save(ctx, id, 0, rec)
	if err != nil {
		return tenancy.AccessKey{}, "", explain(fmt.Errorf("create access key: %w", err))
	}
	// If two nodes have created the last allowed key at the same time, both see that here.
	if err := s.room(ctx, p.ID, tenancy.MaxAccessKeys); err != nil {
		if undo := s.remove(ctx, p.ID, id, e.revision); undo != nil {
			return tenancy.AccessKey{}, "", explain(errors.Join(err, undo))
		}
		return tenancy.AccessKey{}, "", err
	}
	return e.describe(id, time.Time{}), secret, nil
}

func (s *Store) room(ctx context.Context, project tenancy.ProjectID, limit int) error {
	ids, err := s.keysOf(ctx, project)
	if err == nil && len(ids) > limit {
		return &errcode.Error{Code: errcode.TooManyAccessKeys}
	}
	return err
}

func (s *Store) keysOf(ctx context.Context, project tenancy.ProjectID) (ids []string, err error) {
	if err := s.scan(ctx); err != nil {
		return nil, explain(fmt.Errorf("find the access keys of a project: %w", err))
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, e := range s.mirror.keys {
		if e.rec != nil && e.rec.Project == project {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// Change changes a key. The caller needs all permissions that the key has before and after the
// change, and cannot add permissions to a key that outlives the caller's own.
func (s *Store) Change(ctx context.Context, project tenancy.ProjectID, id string, by tenancy.Identity, c tenancy.KeyChange) (tenancy.AccessKey, error) {
	now := s.now()
	e, err := s.change(ctx, project, id, by, func(rec *record, was tenancy.KeyScope) error {
		// A node of an older version may have added permissions, which turns Basic authentication off.
		rec.BasicAuth = *cmp.Or(c.BasicAuth, new(rec.BasicAuth && was.SendOnly()))
		if c.Description != nil {
			if err := tenancy.ValidateKeyDescription(*c.Description); err != nil {
				return errcode.Errorf(errcode.BadManageBody, "%s", err)
			}
			rec.Description = *c.Description
		}
		if c.Scope != nil {
			if err := c.Scope.Validate(); err != nil {
				return errcode.Errorf(errcode.BadManageBody, "%s", err)
			}
			if err := mayGive(by, project, *c.Scope); err != nil {
				return err
			}
			rec.Roles, rec.Queues = c.Scope.Roles, tenancy.PermissionNames(c.Scope.Queues)
		}
		if err := cmp.Or(c.Scope, &was).CheckBasicAuth(rec.BasicAuth); err != nil {
			return errcode.Errorf(errcode.BadManageBody, "%s", err)
		}
		if c.Expires != nil {
			if !c.Expires.IsZero() && !c.Expires.After(now) {
				return errcode.Errorf(errcode.BadManageBody, "the expiry time is in the past: delete the key instead")
			}
			expires, err := s.boundedEnd(by, *c.Expires, now)
			if err != nil {
				return err
			}
			rec.endOverlapByExpiry()
			// A request to remove the expiry never brings it forward.
			if shortensUnasked := c.Expires.IsZero() && outlives(rec.Expires, expires); !shortensUnasked {
				rec.Expires = expires
			}
		}
		holder := tenancy.Identity{Grants: map[tenancy.ProjectID]tenancy.Grant{project: was.Grant("")}}
		if c.Scope != nil && !c.Scope.Within(holder, project) {
			return s.checkEndsWith(by, rec.Expires, now, "add permissions to")
		}
		return nil
	})
	if err != nil {
		return tenancy.AccessKey{}, err
	}
	return e.describe(id, s.lastUsed(id)), nil
}

// Rotate returns a key's new secret. The old one, with its tokens, stays valid for the overlap or until the key expires; an even older one
// expires now. A caller cannot rotate a key that outlives its own. If request is set, it identifies the request, whose retry gets the same secret.
func (s *Store) Rotate(ctx context.Context, project tenancy.ProjectID, id string, by tenancy.Identity, overlap time.Duration, request string) (tenancy.AccessKey, accesskey.Secret, error) {
	if overlap < 0 || overlap > MaxOverlap {
		return tenancy.AccessKey{}, "", errcode.Errorf(errcode.BadManageBody, "the overlap must be 0 to %d seconds (7d)", int(MaxOverlap/time.Second))
	}
	now := s.now()
	secret := accesskey.Secret(random(secretLetters, secretLength))
	e, err := s.change(ctx, project, id, by, func(rec *record, _ tenancy.KeyScope) error {
		if err := s.checkEndsWith(by, rec.Expires, now, "rotate"); err != nil {
			return err
		}
		if request != "" && request == rec.RotationRequest {
			return errRotated
		}
		rec.RotationRequest = request
		rec.Former, rec.FormerUntil = nil, time.Time{}
		if overlap > 0 {
			rec.Former, rec.FormerUntil = rec.Secret, now.Add(overlap)
			rec.endOverlapByExpiry()
		}
		rec.Generation++
		rec.Rotated = now
		rec.Secret = s.boxes.Append(nil, []byte(secret), bound(project, id, rec.Generation))
		return nil
	})
	switch {
	case errors.Is(err, errRotated) && now.Sub(e.rec.Rotated) < tenancy.RetryWindow:
		secret = e.key.Secret
	case errors.Is(err, errRotated):
		return tenancy.AccessKey{}, "", errcode.Errorf(errcode.KeyReused, "this request has already rotated the access key %s; use another Idempotency-Key to rotate it again", id)
	case err != nil:
		return tenancy.AccessKey{}, "", err
	}
	return e.describe(id, s.lastUsed(id)), secret, nil
}

// endOverlapByExpiry limits the former secret to the key's present expiry, so that a later extension neither prolongs nor revives it.
func (rec *record) endOverlapByExpiry() {
	if !rec.Expires.IsZero() && rec.Expires.Before(rec.FormerUntil) {
		rec.FormerUntil = rec.Expires
	}
}

// Delete deletes a key. All nodes reject the key and its tokens within seconds.
func (s *Store) Delete(ctx context.Context, project tenancy.ProjectID, id string) error {
	for range changeAttempts {
		e, err := s.find(ctx, project, id)
		if err != nil {
			return err
		}
		if err = s.remove(ctx, project, id, e.revision); err == nil {
			return nil
		}
		if !errors.Is(err, kv.ErrConflict) {
			return explain(fmt.Errorf("delete access key: %w", err))
		}
	}
	return explain(kv.ErrConflict)
}

// DeleteAll deletes all keys of a project that is being deleted. It may be called again.
func (s *Store) DeleteAll(ctx context.Context, project tenancy.ProjectID) error {
	ids, err := s.keysOf(ctx, project)
	if err != nil {
		return err
	}
	for _, id := range ids {
		err := s.Delete(ctx, project, id)
		if err != nil && !errors.Is(err, &errcode.Error{Code: errcode.AccessKeyNotFound}) {
			return err
		}
	}
	return nil
}

// change reads a record, edits it and writes it, again if another node has changed it meanwhile. If edit fails, it returns the
// unchanged entry with that error.
func (s *Store) change(ctx context.Context, project tenancy.ProjectID, id string, by tenancy.Identity, edit func(*record, tenancy.KeyScope) error) (entry, error) {
	for range changeAttempts {
		e, err := s.find(ctx, project, id)
		if err != nil {
			return entry{}, err
		}
		if e.unusable != nil {
			return entry{}, errcode.Errorf(errcode.BadManageBody, "the key is corrupt: delete it")
		}
		if err := mayGive(by, project, e.scope); err != nil {
			return entry{}, err
		}
		rec := *e.rec
		if err := edit(&rec, e.scope); err != nil {
			return e, err
		}
		if e, err = s.save(ctx, id, e.revision, rec); err == nil {
			return e, nil
		}
		if !errors.Is(err, kv.ErrConflict) {
			return entry{}, explain(fmt.Errorf("change access key: %w", err))
		}
		// The other write may be agreed on but not readable yet.
		if !tick.Sleep(ctx, rereadEvery) {
			return entry{}, explain(context.Cause(ctx))
		}
	}
	return entry{}, explain(kv.ErrConflict)
}

// find reads a key from the leader. For a project, the keys of other projects do not exist.
func (s *Store) find(ctx context.Context, project tenancy.ProjectID, id string) (entry, error) {
	s.mu.RLock()
	k, ok := s.configured.AccessKey(id)
	s.mu.RUnlock()
	if ok && k.Project == project {
		return entry{}, &errcode.Error{Code: errcode.AccessKeyFixed}
	}
	if len(id) != idLength || strings.Trim(id, idLetters) != "" {
		return entry{}, &errcode.Error{Code: errcode.AccessKeyNotFound}
	}
	i, err := s.bucket.Get(ctx, kindKey+id)
	if err != nil {
		return entry{}, explain(err)
	}
	e := entryOf(s.boxes, id, i)
	if e.rec == nil || e.rec.Project != project {
		return entry{}, &errcode.Error{Code: errcode.AccessKeyNotFound}
	}
	return e, nil
}

// save writes a record, also into the mirror.
func (s *Store) save(ctx context.Context, id string, at uint64, rec record) (entry, error) {
	data, err := json.Marshal(rec)
	if err != nil {
		return entry{}, err
	}
	i, err := s.bucket.Write(ctx, kindKey+id, data, at, 0)
	if err != nil {
		return entry{}, err
	}
	s.learn(i)
	return entryOf(s.boxes, id, i), nil
}

func (s *Store) remove(ctx context.Context, project tenancy.ProjectID, id string, at uint64) error {
	i, err := s.bucket.Delete(ctx, kindKey+id, string(project), at, markTTL)
	if err != nil {
		return err
	}
	s.learn(i)
	return nil
}

// overwrite writes a record whatever its revision, also into the mirror.
func (s *Store) overwrite(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	i, err := s.bucket.Overwrite(ctx, key, value, ttl)
	if err != nil {
		return explain(fmt.Errorf("write record %s: %w", key, err))
	}
	s.learn(i)
	return nil
}

// learn puts a record written by this node into the mirror. If a scan replaces the mirror meanwhile, it rereads the record.
func (s *Store) learn(i kv.Record) {
	s.mu.RLock()
	m := s.mirror
	s.mu.RUnlock()
	s.note(m, i)
}

func (s *Store) now() time.Time { return s.opts.Now().UTC().Truncate(time.Second) }

func mayGive(by tenancy.Identity, project tenancy.ProjectID, scope tenancy.KeyScope) error {
	if scope.Within(by, project) {
		return nil
	}
	return errcode.Errorf(errcode.AccessDenied, "an access key cannot have more permissions than the caller")
}
