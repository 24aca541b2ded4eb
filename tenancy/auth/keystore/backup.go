package keystore

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

// Records returns the records of a project's access keys by their ids, as they are stored: with sealed secrets.
func (s *Store) Records(ctx context.Context, project tenancy.ProjectID) (map[string][]byte, error) {
	if err := s.scan(ctx); err != nil {
		return nil, explain(fmt.Errorf("read access keys: %w", err))
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := make(map[string][]byte)
	for id, e := range s.mirror.keys {
		if e.rec != nil && e.rec.Project == project {
			all[id] = jsclient.JSON(e.rec)
		}
	}
	return all, nil
}

// CheckRecord returns the reason why Restore would skip a record from Records.
func (s *Store) CheckRecord(project tenancy.ProjectID, id string, data []byte) error {
	e := entryOf(s.boxes, id, kv.Record{Value: data})
	if e.unusable == nil && (e.rec == nil || e.rec.Project != project) {
		return errors.New("the key does not belong to the project")
	}
	return e.unusable
}

// Restore stores the record of an access key, unless the key exists. It returns false if the key is unusable: its secret is sealed with
// another cluster's keys, or it is no key of the project.
func (s *Store) Restore(ctx context.Context, project tenancy.ProjectID, id string, data []byte) (bool, error) {
	for {
		now, err := s.bucket.Get(ctx, kindKey+id)
		if err != nil {
			return false, explain(fmt.Errorf("restore access key %s: %w", id, err))
		}
		if s.CheckRecord(project, id, data) != nil {
			return false, nil
		}
		if now.Value != nil {
			s.learn(now)
			return true, nil
		}
		i, err := s.bucket.Write(ctx, kindKey+id, data, now.Revision, 0)
		if err == nil {
			s.learn(i)
			return true, nil
		}
		if !errors.Is(err, kv.ErrConflict) || ctx.Err() != nil {
			return false, explain(fmt.Errorf("restore access key %s: %w", id, err))
		}
	}
}

// Revocations returns the records of the revoked tokens that have not expired, by token ID.
func (s *Store) Revocations(ctx context.Context) (map[string][]byte, error) {
	if err := s.scan(ctx); err != nil {
		return nil, explain(fmt.Errorf("read revocations: %w", err))
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := make(map[string][]byte)
	for id, r := range s.mirror.revoked {
		if r.Until.After(s.opts.Now()) {
			all[id] = jsclient.JSON(r)
		}
	}
	return all, nil
}

// RestoreRevocation stores a record from Revocations, unless its token has expired or is revoked already.
func (s *Store) RestoreRevocation(ctx context.Context, tokenID string, data []byte) error {
	var r revocation
	if !isTokenID(tokenID) || json.Unmarshal(data, &r) != nil {
		return fmt.Errorf("restore revocation of token %.80q: malformed record", tokenID)
	}
	if !r.Until.After(s.opts.Now()) || s.Revoked(tokenID) {
		return nil
	}
	return s.overwrite(ctx, kindRevoked+tokenID, data, s.revokedLife(r.Until))
}

// Spend marks a single-use credential's alphanumeric ID as used on all nodes for the given time. It returns false if it already was.
func (s *Store) Spend(ctx context.Context, id string, ttl time.Duration) (first bool, err error) {
	// The random value lets a retried write recognise its own record.
	_, err = s.bucket.Write(ctx, kindSpent+id, jsclient.JSON(rand.Text()), 0, ttl)
	if errors.Is(err, kv.ErrConflict) {
		return false, nil
	}
	return err == nil, err
}
