package engine

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/minio/highwayhash"
)

// minSnapshotSize is the size in bytes of an empty Raft snapshot: term, index, length and checksum.
const minSnapshotSize = 28

// validSnapshot verifies the trailing checksum of a Raft snapshot. The hash key derives from the group's name.
func validSnapshot(group string, text []byte) (bool, error) {
	if len(text) < minSnapshotSize {
		return false, nil
	}
	key := sha256.Sum256([]byte(group))
	sum, err := highwayhash.NewDigest64(key[:])
	if err != nil {
		return false, fmt.Errorf("check a snapshot: %w", err)
	}
	end := len(text) - highwayhash.Size64
	sum.Write(text[:end])
	return bytes.Equal(text[end:], sum.Sum(nil)), nil
}

// MoveSnapshots moves a Raft group's snapshots out of a stopped server's store into the directory to, so that the replica is
// rebuilt from the group's leader. The snapshots of a corrupt replica would record its missing messages as deleted.
func MoveSnapshots(store, group, to string) error {
	from := filepath.Join(store, "jetstream", "*", "_js_", group, "snapshots")
	all, err := filepath.Glob(filepath.Join(from, "snap.*"))
	if err != nil {
		return fmt.Errorf("look for snapshots: %w", err)
	}
	errs := []error{os.MkdirAll(to, 0o700)}
	for _, path := range all {
		errs = append(errs, os.Rename(path, filepath.Join(to, filepath.Base(path))))
	}
	return errors.Join(errs...)
}
