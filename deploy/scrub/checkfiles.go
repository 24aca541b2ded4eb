package scrub

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io/fs"
	"path/filepath"
)

// compressed starts an earlier version's compressed block, unreadable here (nats-server v2.15.4, server/filestore.go, MarshalMetadata).
var compressed = []byte("cmp\x01")

// checkFiles is readSums for a stream with interior deletes. Each replica compacts its files independently, so
// their contents cannot be compared: its single checksum only shows whether all records match their checksums.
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

// failedChecks returns the replicas in which checkFiles has found corruption. They do not lead even before the others have confirmed
// that: a leader reports a record as missing if it cannot read it, and the others may need that record to start.
func (s *Scrubber) failedChecks() (all []Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, sums := range s.sums {
		if len(sums) == 1 && sums[0].From == 0 && sums[0].Bad != "" { // checksums of messages begin at a sequence
			all = append(all, k)
		}
	}
	return all
}

func isCompressed(block []byte) bool { return bytes.HasPrefix(block, compressed) }

// Check names the corrupt record in a stream's files, or returns "". It contacts no other node, and cannot read an encrypted store.
func Check(ctx context.Context, store string, k Key) (string, error) {
	sums, err := checkFiles(ctx, k.Stream, filepath.Join(StreamDir(store, k), "msgs"), &throttle{})
	return firstBad(sums), err
}

var endOfHeaders = []byte("\r\n\r\n")

// wrongHeaderLength returns the offset of a record's header length and the correct value, if the stored one is wrong. It is the one
// field that the checksum does not cover: the server keeps such a record, and cannot read it, or reads a wrong payload.
// Source: nats-server v2.15.4, server/filestore.go, msgFromBufEx.
func (r record) wrongHeaderLength() (at int, right uint32, wrong bool) {
	if r.gone || binary.LittleEndian.Uint32(r.same)&withHeaders == 0 {
		return 0, 0, false
	}
	at = headLength + int(binary.LittleEndian.Uint16(r.same[20:]))
	length, content := int(binary.LittleEndian.Uint32(r.same[at:])), r.same[at+4:]
	if length <= len(content) && bytes.HasSuffix(content[:length], endOfHeaders) {
		return 0, 0, false
	}
	headers, _, found := bytes.Cut(content, endOfHeaders)
	return at, uint32(len(headers) + len(endOfHeaders)), found
}

const sequenceAt = 4

// rightSequence returns the sequence with which a corrupt record matches its checksum: the one that was expected, or its own except for one
// bit. With a sequence that is out of order the server rereads the whole file for each of its messages.
// Source: nats-server v2.15.4, server/filestore.go, loadMsgsWithLock.
func rightSequence(corrupt []byte, expected uint64, check hash.Hash) (right uint64, found bool) {
	trial, own := bytes.Clone(corrupt), binary.LittleEndian.Uint64(corrupt[sequenceAt:])
	fits := func(seq uint64) bool {
		binary.LittleEndian.PutUint64(trial[sequenceAt:], seq)
		_, err := recordAt(trial, 0, check)
		return err == nil
	}
	if fits(expected) {
		return expected, true
	}
	for bit := range 64 {
		if seq := own ^ 1<<bit; fits(seq) {
			return seq, true
		}
	}
	return 0, false
}
