package schema

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"strconv"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"
)

// BatchID identifies a bulk send, which is stored as an atomic batch. JetStream stores the batch ID and the position with every message, so
// message IDs derive from those and need no header. This requires data format 6.
//
// The first six bytes hold the time in Unix milliseconds, and the other five are random.
type BatchID [11]byte

// batchHeaderLength distinguishes a BatchID from the IDs of other batches, which have up to 13 characters, or 36 in earlier versions.
const batchHeaderLength = 16

func NewBatchID(now time.Time) (b BatchID) {
	binary.BigEndian.PutUint64(b[:], uint64(now.UnixMilli())<<16)
	rand.Read(b[6:]) // crypto/rand.Read never returns an error
	return b
}

// Header returns the batch ID for one attempt. Each needs its own, because the leader may still buffer messages of an earlier one.
func (b BatchID) Header(attempt int) string {
	return base64.RawURLEncoding.EncodeToString(append(b[:], byte(attempt)))
}

// MessageID returns the version 7 UUID of the message at a zero-based index in the batch.
func (b BatchID) MessageID(index int) domain.MessageID {
	id := uuid.UUID{6: 0x70, 8: 0x80}
	copy(id[:6], b[:6])
	copy(id[9:14], b[6:])
	binary.BigEndian.PutUint16(id[14:], uint16(index))
	return domain.MessageID(id.String())
}

// BatchIDOf extracts the batch ID from a message ID that BatchID.MessageID created. ok is false for any other message ID.
func BatchIDOf(message domain.MessageID) (b BatchID, ok bool) {
	id, err := uuid.Parse(string(message))
	if err != nil || [3]byte(id[6:9]) != [3]byte{0x70, 0, 0x80} {
		return b, false
	}
	copy(b[:6], id[:6])
	copy(b[6:], id[9:14])
	return b, true
}

// HasBatchID reports whether a stored message's ID derives from a BatchID in its headers.
func HasBatchID(m jsclient.Message) bool {
	_, ok := idFromBatch(m)
	return ok
}

func idFromBatch(m jsclient.Message) (domain.MessageID, bool) {
	header := m.Header.Get(jsclient.HeaderBatchID)
	if len(header) != batchHeaderLength {
		return "", false
	}
	var decoded [len(BatchID{}) + 1]byte
	n, _ := base64.RawURLEncoding.Decode(decoded[:], []byte(header))
	position, err := strconv.ParseUint(m.Header.Get(jsclient.HeaderBatchSequence), 10, 16)
	if n != len(decoded) || err != nil || position == 0 {
		return "", false
	}
	return BatchID(decoded[:]).MessageID(int(position - 1)), true
}
