package leader

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/seal"
	"dms/tenancy/storage/kv"
)

type sealer struct{ *seal.Sealer }

// seal binds a secret to its project and alarm, so that it cannot be copied into another record.
func (s sealer) seal(project tenancy.ProjectID, id alarm.ID, secret alarm.Secret) alarm.Secret {
	return alarm.Secret(base64.RawStdEncoding.EncodeToString(s.Append(nil, []byte(secret), sealedFor(project, id))))
}

func (s sealer) open(project tenancy.ProjectID, id alarm.ID, sealed alarm.Secret) ([]byte, error) {
	box, err := base64.RawStdEncoding.DecodeString(string(sealed))
	if err != nil {
		return nil, fmt.Errorf("webhook secret: %w", err)
	}
	secret, err := s.Open(box, sealedFor(project, id))
	if err != nil {
		return nil, fmt.Errorf("webhook secret: %w", err)
	}
	return secret, nil
}

// Reseal seals all webhook secrets with the first key, which all nodes must have. After a success, none needs another key.
func (r *Rules) Reseal(ctx context.Context) error {
	all, err := r.records.List(ctx, "rule.>", 0)
	if err != nil {
		return err
	}
	var unread error
	for _, record := range all {
		project, _, ok := splitKey(record.Key)
		stored, err := decodeRule(record)
		if err != nil {
			unread = err // the key that it needs is unknown
		}
		if !ok || err != nil || stored.Deleted {
			continue
		}
		due := false
		for i, w := range stored.Webhooks {
			box, err := base64.RawStdEncoding.DecodeString(string(w.Secret))
			if err != nil || r.sealer.Newest(box) {
				continue
			}
			secret, err := r.sealer.open(project, stored.ID, w.Secret)
			if err != nil {
				continue // its key is gone already
			}
			stored.Webhooks[i].Secret, due = r.sealer.seal(project, stored.ID, alarm.Secret(secret)), true
		}
		if !due {
			continue
		}
		err = r.write(ctx, project, stored.Rule, record)
		if errors.Is(err, kv.ErrConflict) {
			return r.Reseal(ctx) // another node was faster, and may have sealed all of them
		}
		if err != nil {
			return fmt.Errorf("reseal the webhooks of alarm %s: %w", stored.ID, err)
		}
	}
	return unread
}

func sealedFor(project tenancy.ProjectID, id alarm.ID) []byte {
	return []byte(string(project) + "." + string(id))
}
