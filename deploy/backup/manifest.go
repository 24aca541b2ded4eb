package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"dms/deploy/backup/backupstore"
	"dms/tenancy/storage/jsclient"

	"github.com/klauspost/compress/s2"
	"golang.org/x/sync/errgroup"
)

// manifest is the large part of a project's entry in the index. A follower stores it like a part, and only when it has changed.
type manifest struct {
	Streams     []*Stream `json:"streams"`
	Settings    []Setting `json:"settings,omitempty"`
	Fingerprint string    `json:"fingerprint,omitempty"`
	// Summary is set in an encrypted backup.
	Summary *Summary `json:"summary,omitempty"`
	// Encrypted holds the settings, the fingerprint and the streams, of which Streams is then only an outline.
	Encrypted []byte `json:"encrypted,omitempty"`
}

func (p *Project) manifest() manifest {
	return manifest{Streams: p.Streams, Settings: p.Settings, Fingerprint: p.fingerprint, Summary: p.Summary, Encrypted: p.Encrypted}
}

func (p *Project) setManifest(m manifest) {
	p.Streams, p.Settings, p.fingerprint, p.Summary, p.Encrypted = m.Streams, m.Settings, m.Fingerprint, m.Summary, m.Encrypted
}

// encode returns the manifest as it is stored, and its part without a position. A nil key leaves it unencrypted.
func (m manifest) encode(key *Key) (part Part, data []byte, err error) {
	if key != nil {
		part.Digest = m.contentID(key)
		if m, err = m.encrypt(key); err != nil {
			return part, nil, err
		}
	}
	//lint:ignore SA1019 The backup format uses S2.
	data = s2.Encode(nil, jsclient.JSON(m))
	part.Sum = sum(data)
	return part, data, nil
}

// contentID returns the Part.contentID of the stored manifest.
func (m manifest) contentID(key *Key) string {
	m.Summary = nil // it derives from the rest
	//lint:ignore SA1019 The backup format uses S2.
	return key.contentID(sum(s2.Encode(nil, jsclient.JSON(m))))
}

// withoutManifest returns the project as a follower's index lists it.
func (p *Project) withoutManifest() *Project {
	entry := *p
	entry.setManifest(manifest{})
	return &entry
}

const manifestsAtOnce = 16

// readManifests completes the projects of a follower's index. A project whose manifest is lost becomes a missing project.
func (x *Index) readManifests(ctx context.Context, from backupstore.Store) error {
	all := slices.Concat(x.Projects, x.Deleted)
	failed := make([]error, len(all))
	var group errgroup.Group
	group.SetLimit(manifestsAtOnce)
	for i, p := range all {
		group.Go(func() error {
			if failed[i] = p.readManifest(ctx, from); IsCorrupt(failed[i]) {
				return nil
			}
			return failed[i]
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for i, p := range all {
		if failed[i] == nil {
			continue
		}
		if slices.Contains(x.Projects, p) {
			x.Missing = append(x.Missing, MissingProject{ID: p.ID, Name: p.Name, Error: failed[i].Error()})
			x.lost = append(x.lost, fmt.Errorf("%s: %w", describe(p.ID, p.Name), p.explainAbsent(failed[i])))
		}
		same := func(other *Project) bool { return other == p }
		x.Projects, x.Deleted = slices.DeleteFunc(x.Projects, same), slices.DeleteFunc(x.Deleted, same)
	}
	return nil
}

// CheckManifests fails if a project is missing because its manifest is corrupt, and not because its backup failed.
func (x *Index) CheckManifests() error { return errors.Join(x.lost...) }

func (p *Project) readManifest(ctx context.Context, from backupstore.Store) error {
	if p.Manifest == nil {
		return nil
	}
	data, err := loadPart(ctx, from, *p.Manifest)
	if err != nil {
		return err
	}
	var m manifest
	if data, err = s2.Decode(nil, data); err == nil {
		err = json.Unmarshal(data, &m)
	}
	if err != nil || slices.ContainsFunc(m.Streams, isInvalid) {
		return fmt.Errorf("the backup index is corrupt: invalid manifest of project %s", p.ID)
	}
	if m, err = m.decrypt(p.key); err != nil {
		return fmt.Errorf("project %s: %w", p.ID, err)
	}
	p.setManifest(m)
	return nil
}

func isInvalid(s *Stream) bool { return s == nil || s.First > s.Last+1 }
