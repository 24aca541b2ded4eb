package scrub

import (
	"bytes"
	"encoding/binary"
	"hash"
)

// sequenceAt is where a record has its sequence.
const sequenceAt = 4

// rightSequence returns the sequence with which a damaged record has its checksum: the one that was expected, or its own but for one
// bit. With a sequence that is out of order the server reads the whole file anew for each of its messages.
// Source: nats-server v2.15.3, server/filestore.go, loadMsgsWithLock.
func rightSequence(damaged []byte, expected uint64, check hash.Hash) (right uint64, found bool) {
	trial, own := bytes.Clone(damaged), binary.LittleEndian.Uint64(damaged[sequenceAt:])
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
