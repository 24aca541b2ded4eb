package layout

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"strconv"
)

// The payload of a message has its group key. A header has a hash of it, of 64 bits, by which the home tells
// keys apart. Messages of two keys with the same hash would be kept in one order.

// GroupKeyHeader is the hash of a group key as the header has it.
func GroupKeyHeader(key string) string { return strconv.FormatUint(hashKey(key), 16) }

// PayloadKeyHash is GroupKeyHash for a message that was stored without the header.
func PayloadKeyHash(payload []byte) uint64 {
	if key := GroupKeyOf(payload); key != "" {
		return hashKey(key)
	}
	return 0
}

func hashKey(key string) uint64 {
	sum := sha256.Sum256([]byte(key))
	return binary.BigEndian.Uint64(sum[:]) | 1 // 0 is no key
}

// GroupKeyOf reads the group key out of a payload.
func GroupKeyOf(payload []byte) string {
	var m struct {
		GroupKey string `json:"group_key"`
	}
	_ = json.Unmarshal(payload, &m) // stored by no send of ours otherwise
	return m.GroupKey
}

// LabelsOf reads the labels out of a payload.
func LabelsOf(payload []byte) []string {
	var m struct {
		Tags []string `json:"tags"`
	}
	if json.Unmarshal(payload, &m) != nil {
		return nil // stored by no send of ours
	}
	return m.Tags
}
