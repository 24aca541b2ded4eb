package coordinator

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
)

// BatchID names one poll and the batch that it leases. The polling node draws it, and the batch's receipt handles carry it.
// It is a comparable value, so a request that keeps one is not affected when its sender draws another.
//
// Between nodes it is a base64 string, or null for the zero value. Nodes send 16 bytes, but the format also allows fewer.
type BatchID struct {
	bytes [16]byte
	size  uint8
}

// NewBatchID returns a random batch ID.
func NewBatchID() BatchID {
	var random [16]byte
	rand.Read(random[:])
	return BatchIDOf(random)
}

// BatchIDOf returns the batch ID that a receipt handle carries.
func BatchIDOf(bytes [16]byte) BatchID { return BatchID{bytes, uint8(len(bytes))} }

// Bytes returns the ID as a receipt handle carries it.
func (id BatchID) Bytes() [16]byte { return id.bytes }

// number returns the first half of the ID, by which a group state and the journal know the batch.
func (id BatchID) number() uint64 { return binary.BigEndian.Uint64(id.bytes[:]) }

// MarshalJSONTo encodes the ID like a byte slice, without an allocation.
func (id BatchID) MarshalJSONTo(enc *jsontext.Encoder) error {
	if id.size == 0 {
		return enc.WriteToken(jsontext.Null)
	}
	text := append(enc.AvailableBuffer(), '"')
	text = base64.StdEncoding.AppendEncode(text, id.bytes[:id.size])
	return enc.WriteValue(append(text, '"'))
}

var errBadBatchID = errors.New("a batch ID must be a base64 string of at most 16 bytes")

// UnmarshalJSON decodes the ID like a byte slice.
func (id *BatchID) UnmarshalJSON(value []byte) error {
	*id = BatchID{}
	switch jsontext.Value(value).Kind() {
	case 'n':
		return nil
	case '"':
	default:
		return errBadBatchID
	}
	var room [len(id.bytes)]byte
	decoded, err := base64.StdEncoding.AppendDecode(room[:0], value[1:len(value)-1])
	if err != nil || len(decoded) > len(id.bytes) {
		return errBadBatchID
	}
	id.size = uint8(copy(id.bytes[:], decoded))
	return nil
}
