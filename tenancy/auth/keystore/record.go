package keystore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/kv"
)

// record is an access key's stored JSON. Fields of later versions are kept, and safe to ignore.
type record struct {
	Project     tenancy.ProjectID   `json:"project"`
	ProjectName string              `json:"project_name,omitempty"`
	Description string              `json:"description,omitempty"`
	Roles       []tenancy.Role      `json:"roles,omitempty"`
	Queues      map[string][]string `json:"queues,omitempty"`
	Created     time.Time           `json:"created"`
	CreatedBy   string              `json:"created_by"`
	Expires     time.Time           `json:"expires,omitzero"`
	Secret      []byte              `json:"secret"` // sealed
	Generation  int                 `json:"generation,omitempty"`
	Rotated     time.Time           `json:"rotated,omitzero"`
	Former      []byte              `json:"former,omitempty"` // the secret before the last rotation, sealed
	FormerUntil time.Time           `json:"former_until,omitzero"`
	BasicAuth   bool                `json:"basic_auth,omitempty"`
	// RotationRequest is the digest of the request for the last rotation, if that can be retried.
	RotationRequest string `json:"rotation_request,omitempty"`

	stored.UnknownFields
}

const (
	// markTTL is a deleted key's tombstone lifetime. A node that got no responses for longer must read everything again.
	markTTL = 25 * time.Hour
	// revokedSpare is how much longer a revocation lasts than its token, because clocks differ.
	revokedSpare = time.Hour
)

// The key of a record begins with its kind.
const (
	kindKey     = "k."
	kindRevoked = "r."
	kindUsed    = "u."
	kindSpent   = "s."
)

func bucket() kv.Config {
	return kv.Config{
		Name: "credentials", Description: "access keys and revoked tokens of the service", Expiring: true,
	}
}

type plainRecord record

func (r *record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r)) }
func (r record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r)) }

// entry is a record at one revision. A deletion leaves an empty entry, so that an older record cannot return to the mirror.
type entry struct {
	rec      *record
	scope    tenancy.KeyScope
	key      accesskey.Key
	unusable error // why the key is unusable
	revision uint64
	written  time.Time
	size     int64 // of the stored record
}

// entryOf reads a record. If it is corrupt or its sealing key is gone, the key is unusable, but can be listed and deleted.
func entryOf(boxes *seal.Sealer, id string, i kv.Record) entry {
	e := entry{revision: i.Revision, written: i.Written, size: int64(len(i.Value))}
	if i.Value == nil {
		return e
	}
	var rec record
	err := json.Unmarshal(i.Value, &rec)
	if err == nil || rec.Project != "" { // it is known whose key it is
		e.rec = &rec
	}
	if err != nil {
		e.unusable = fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
		return e
	}
	queues, err := tenancy.ParsePermissions(rec.Queues)
	e.scope = tenancy.KeyScope{Roles: rec.Roles, Queues: queues}
	if e.unusable = cmp.Or(err, e.scope.Validate()); e.unusable != nil {
		return e
	}
	e.key = accesskey.Key{
		ID: id, Project: rec.Project, ProjectName: rec.ProjectName, Roles: e.scope.Roles, Queues: e.scope.Queues,
		Expires: rec.Expires, Generation: rec.Generation, BasicAuth: rec.BasicAuth,
	}
	if e.key.Secret, e.unusable = openSecret(boxes, rec.Secret, bound(rec.Project, id, rec.Generation)); e.unusable != nil {
		return e
	}
	if rec.Former != nil {
		e.key.Former, e.unusable = openSecret(boxes, rec.Former, bound(rec.Project, id, rec.Generation-1))
		e.key.FormerUntil = rec.FormerUntil
	}
	if e.unusable == nil {
		e.unusable = e.key.Validate()
	}
	return e
}

func (e entry) describe(id string, used time.Time) tenancy.AccessKey {
	k := tenancy.AccessKey{
		ID: id, Project: e.rec.Project, Description: e.rec.Description, KeyScope: e.scope,
		Created: e.rec.Created, CreatedBy: e.rec.CreatedBy, Expires: e.rec.Expires, LastUsed: used, Rotated: e.rec.Rotated,
		BasicAuth: e.rec.BasicAuth && e.scope.SendOnly(),
	}
	if e.rec.Former != nil {
		k.OverlapEnd = e.rec.FormerUntil
	}
	return k
}
