package scrub

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

// compressed begins a block that an earlier version has had compressed. Its records cannot be read here.
// Source: nats-server v2.15.3, server/filestore.go, MarshalMetadata.
var compressed = []byte("cmp\x01")

// checkFiles is readSums for a stream that deletes in its middle. Each replica tidies its files when it likes, so
// their contents cannot be compared: its one sum only says whether all records have their checksums.
func checkFiles(ctx context.Context, stream, dir string, p *throttle) ([]Sum, error) {
	blocks, err := listBlocks(dir)
	if err != nil {
		return nil, err
	}
	for i, b := range blocks {
		check, err := checksums(stream, b.number)
		if err != nil {
			return nil, err
		}
		data, cut, err := readBlock(ctx, b.path, check, i == len(blocks)-1)
		switch {
		case errors.Is(err, fs.ErrNotExist): // all of its records were deleted
		case err != nil:
			return nil, err
		case cut != nil:
			return []Sum{{Bad: fmt.Sprintf("%s: %v", filepath.Base(b.path), cut)}}, nil
		}
		if err := p.read(ctx, len(data)); err != nil {
			return nil, err
		}
	}
	return []Sum{{}}, nil
}

// failedChecks returns the replicas in which checkFiles has found damage. They do not lead even before the others have confirmed
// that: a leader says that a record is not there if it cannot read it, and the others may need that record to start.
func (s *Scrubber) failedChecks() (all []Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, sums := range s.sums {
		if len(sums) == 1 && sums[0].From == 0 && sums[0].Bad != "" { // sums of messages begin at a sequence
			all = append(all, k)
		}
	}
	return all
}

func isCompressed(block []byte) bool { return bytes.HasPrefix(block, compressed) }

// Check says which record in the files of a stream is damaged, or returns "". It asks no other node, and cannot read an encrypted store.
func Check(ctx context.Context, store string, k Key) (string, error) {
	sums, err := checkFiles(ctx, k.Stream, filepath.Join(StreamFolder(store, k), "msgs"), &throttle{})
	return firstBad(sums), err
}
