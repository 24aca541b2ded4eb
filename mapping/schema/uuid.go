package schema

import (
	"crypto/sha1"
	"encoding/binary"
	"time"
	"uuid"

	"dms/mapping/domain"
)

// Message IDs are UUIDs (RFC 9562), whose version says how DMS made them.
const (
	versionHashed  = 5 // SequenceID
	versionRandom  = 7 // starts with the time of the send
	versionDerived = 8 // from an idempotency key or a due time
)

// namespaceOID is the namespace of RFC 9562 in which SequenceID hashes. Changing it would change the IDs of stored messages.
var namespaceOID = uuid.MustParse("6ba7b812-9dad-11d1-80b4-00c04fd430c8")

func versionOf(id uuid.UUID) int { return int(id[6] >> 4) }

// hashedUUID returns the version 5 UUID of a name.
func hashedUUID(name []byte) uuid.UUID {
	sum := sha1.Sum(append(namespaceOID[:], name...))
	id := uuid.UUID(sum[:16])
	id[6] = id[6]&0x0f | versionHashed<<4
	id[8] = id[8]&0x3f | 0x80 // the variant of RFC 9562
	return id
}

// IsSequenceID reports whether a message ID has the form that SequenceID returns.
func IsSequenceID(message domain.MessageID) bool {
	id, err := uuid.Parse(string(message))
	return err == nil && versionOf(id) == versionHashed
}

// TimeOfID returns the time of the send, to the millisecond, that a random message ID contains. ok is false for other IDs.
func TimeOfID(message domain.MessageID) (sent time.Time, ok bool) {
	id, err := uuid.Parse(string(message))
	if err != nil || versionOf(id) != versionRandom {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(id[:8]) >> 16)), true
}
