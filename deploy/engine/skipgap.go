package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dms/deploy/files"

	"github.com/minio/highwayhash"
)

const (
	tombstoneBit  = 1 << 62
	tombstoneSize = 4 + 8 + 8 + 2 + 8 // length, sequence, time, length of the subject, checksum
)

// skipGap lets a stream go on after a sequence. All messages up to it that are not there count as
// removed. It adds a block that contains only the removal of that sequence. The stream must not
// run.
func skipGap(folder, stream string, last uint64, at time.Time) error {
	index, err := lastBlock(filepath.Join(folder, "msgs"))
	if err != nil {
		return err
	}
	index++
	record := make([]byte, 0, tombstoneSize)
	record = binary.LittleEndian.AppendUint32(record, tombstoneSize)
	record = binary.LittleEndian.AppendUint64(record, last|tombstoneBit)
	record = binary.LittleEndian.AppendUint64(record, uint64(at.UnixNano()))
	record = binary.LittleEndian.AppendUint16(record, 0)
	key := sha256.Sum256(fmt.Appendf(nil, "%s-%d", stream, index))
	sum, err := highwayhash.NewDigest64(key[:])
	if err != nil {
		return err
	}
	sum.Write(record[4:20])
	record = sum.Sum(record)
	// The index would not fit the blocks any more.
	if err := os.Remove(filepath.Join(folder, "msgs", "index.db")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(files.Write(filepath.Join(folder, "msgs", fmt.Sprintf("%d.blk", index)), record), files.Sync(filepath.Join(folder, "msgs")))
}
