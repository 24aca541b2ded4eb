package engine

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
)

// checksumSize is that of the end of a record, and of an index.
const checksumSize = 8

// hidesRecords reports whether the server would take the index of a stream or a Raft log for up to
// date, and its last block for empty, although that has records. It compares the last bytes of the
// block with those that the index has noted, before its own checksum. For an empty block these are
// zeros, and a power cut may leave zeros behind the last record.
func hidesRecords(index string, text []byte) (bool, error) {
	zeros := make([]byte, checksumSize)
	if len(text) < 2*checksumSize || !bytes.HasSuffix(text[:len(text)-checksumSize], zeros) {
		return false, nil
	}
	dir := filepath.Dir(index)
	last, err := lastBlock(dir)
	if err != nil || last == 0 {
		return false, err
	}
	records, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("%d.blk", last))) // some megabytes at most
	return bytes.HasSuffix(records, zeros), err
}

// lastBlock is the highest number of a block in a folder, or 0 if it has none.
func lastBlock(dir string) (last uint32, err error) {
	blocks, err := filepath.Glob(filepath.Join(dir, "*.blk"))
	for _, path := range blocks {
		var n uint32
		if _, err := fmt.Sscanf(filepath.Base(path), "%d.blk", &n); err == nil {
			last = max(last, n)
		}
	}
	return last, err
}
