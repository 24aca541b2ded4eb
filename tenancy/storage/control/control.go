// Package control stores the service's cluster-wide state: a bucket of records, and append-only logs that drop their oldest entries.
package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"

	"github.com/nats-io/nats.go"
	"golang.org/x/mod/semver"
)

// maxRecord limits one record or log entry, in bytes.
const maxRecord = 1 << 20

// Open opens the control records, and creates their bucket if needed. It retries until ctx ends.
func Open(ctx context.Context, conn *nats.Conn) (*kv.Bucket, error) {
	return kv.Open(ctx, conn, kv.Config{Name: "monitor", MaxRecord: maxRecord, WriteIDs: true})
}

// formatKey is the record of the cluster's data format. Data directories have it too, but that of a new node is empty.
const formatKey = "format"

// ErrNewerData means that this build would misread the stored data.
var ErrNewerData = errors.New("the cluster's data was written by a newer version")

// needs is that record. Without it, the data has the format of the first release.
type needs struct {
	Format int    `json:"format"`
	Engine string `json:"engine"` // the oldest that reads it
}

func firstNeeds() needs { return needs{Format: 1, Engine: "2.15.2"} }

// CheckFormat fails if the data needs a newer format or nats-server version. It never raises the format, as an older build may run.
func CheckFormat(ctx context.Context, s *kv.Bucket, format int, engine string) error {
	for {
		r, err := s.Get(ctx, formatKey)
		if err != nil {
			return err
		}
		if r.Revision == 0 {
			if _, err = s.Put(ctx, formatKey, jsclient.JSON(firstNeeds()), 0); errors.Is(err, kv.ErrConflict) {
				continue // another node was first
			}
			return err
		}
		var n needs
		if err := json.Unmarshal(r.Value, &n); err != nil {
			return fmt.Errorf("%w: cannot read its format requirements: %w", ErrNewerData, err)
		}
		if n.Format > format || semver.Compare("v"+n.Engine, "v"+engine) > 0 {
			return fmt.Errorf("%w: it has format %d and needs nats-server %s, but this version reads up to format %d and embeds nats-server %s; run the same version as the other nodes",
				ErrNewerData, n.Format, n.Engine, format, engine)
		}
		return nil
	}
}

func Format(ctx context.Context, s *kv.Bucket) (int, error) {
	r, err := s.Get(ctx, formatKey)
	n := firstNeeds()
	if err == nil && r.Revision > 0 {
		err = json.Unmarshal(r.Value, &n)
	}
	return n.Format, err
}

// RaiseFormat records that the data has this format. Older builds cannot run any more.
func RaiseFormat(ctx context.Context, s *kv.Bucket, format int) error {
	for {
		r, err := s.Get(ctx, formatKey)
		if err != nil {
			return err
		}
		n := firstNeeds()
		if r.Revision > 0 {
			if err := json.Unmarshal(r.Value, &n); err != nil {
				return fmt.Errorf("upgrade the data format: %w", err)
			}
		}
		if n.Format >= format {
			return nil
		}
		n.Format = format
		if _, err = s.Put(ctx, formatKey, jsclient.JSON(n), r.Revision); !errors.Is(err, kv.ErrConflict) {
			return err
		}
	}
}
