package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/minio/highwayhash"
)

// minSnapshotSize is the size in bytes of an empty Raft snapshot: term, index, length and checksum.
const minSnapshotSize = 28

// validSnapshot verifies the trailing checksum of a Raft snapshot. The hash key derives from the group's name.
func validSnapshot(group string, text []byte) bool {
	key, end := sha256.Sum256([]byte(group)), len(text)-highwayhash.Size64
	return len(text) >= minSnapshotSize && binary.LittleEndian.Uint64(text[end:]) == highwayhash.Sum64(text[:end], key[:])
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
